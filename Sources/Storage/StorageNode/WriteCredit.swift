/// Flow control for a large write. Received bytes are credited to the sender on arrival, unless a
/// window of data is waiting for the disk. That bounds the write's memory.
struct WriteCredit {
    /// Starts at 1, because allocating the extent counts as the first flush.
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
