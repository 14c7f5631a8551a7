import Core

/// Which nodes have a wrong clock. Pure.
enum ClockReport {
    /// Well above the delay of a heartbeat, and well below what makes requests fail.
    static let skewMillisecondsMax: Int64 = 10_000

    /// - Parameter skews: Each clock's offset from the leader's in milliseconds, the leader's
    ///   included.
    static func problems(of skews: [NodeID: Int64]) -> [NodeID: String] {
        let sorted = skews.values.sorted()
        guard !sorted.isEmpty else { return [:] }
        // If most clocks differ from the leader's, it is the leader that is reported.
        let middle = [sorted[(sorted.count - 1) / 2], sorted[sorted.count / 2]]
        let median = middle.min { $0.magnitude < $1.magnitude } ?? 0
        let isLeaderOff = median.magnitude > skewMillisecondsMax
        return skews.compactMapValues { skew in
            let offset = Double(skew) - Double(isLeaderOff ? median : 0)
            guard abs(offset) > Double(skewMillisecondsMax) else { return nil }
            return "clock skew: its clock is \(Int64((abs(offset) / 1_000).rounded())) s "
                + (offset > 0 ? "ahead of " : "behind ")
                + (isLeaderOff ? "those of most nodes" : "the leader's") + "; check NTP"
        }
    }
}
