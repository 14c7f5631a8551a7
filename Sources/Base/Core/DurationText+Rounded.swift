extension DurationText {
    /// For reports, and rounded down: `45 s`, `12 min`, `3 h 5 min`.
    package static func rounded(seconds: some BinaryInteger) -> String {
        if seconds < 120 { return "\(seconds) s" }
        return seconds < 7200
            ? "\(seconds / 60) min" : "\(seconds / 3600) h \(seconds / 60 % 60) min"
    }
}
