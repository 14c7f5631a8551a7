extension ProtoScrubReply {
    /// Of the running round, 0 to 99; `nil` while none runs.
    package var percent: Int? {
        guard isRunning else { return nil }
        return Int(min(99, Double(state.current.chunks) * 100 / Double(max(storedChunks, 1))))
    }
}
