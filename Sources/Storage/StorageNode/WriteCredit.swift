/// Decides when the received bytes of a large write are credited to their sender: on arrival,
/// unless a window waits for the disk. That bounds the write's memory. Pure.
struct WriteCredit {
    /// Taking the extent counts as the first.
    private var pendingFlushes: Int = 1
    private var owedBytes: Int = 0

    /// - Returns: The bytes to credit now.
    mutating func received(_ bytes: Int, startsFlush: Bool) -> Int {
        owedBytes += bytes
        if startsFlush { pendingFlushes += 1 }
        return take()
    }

    /// - Returns: The bytes to credit now.
    mutating func flushed() -> Int {
        pendingFlushes -= 1
        return take()
    }

    private mutating func take() -> Int { pendingFlushes == 0 ? exchange(&owedBytes, with: 0) : 0 }
}
