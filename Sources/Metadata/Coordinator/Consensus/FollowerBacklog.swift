/// Committed entries that a follower collects so as to apply them in one transaction.
///
/// They wait only while more entries follow them in the log, and no longer than a tick. An idle
/// follower therefore has applied all that it knows to be committed.
struct FollowerBacklog {
    /// Few enough that the transaction does not show in the latency of other work.
    static let entriesMax = 16
    static let bytesMax = 128 << 10

    private var items: [ApplyLane.Item] = []
    private var bytes = 0
    private var isAwaited = false

    var isEmpty: Bool { items.isEmpty }

    /// Whether the batch is full, or a proposer waits for one of its results.
    var isDue: Bool { isAwaited || items.count >= Self.entriesMax || bytes >= Self.bytesMax }

    mutating func add(_ more: [ApplyLane.Item]) {
        items += more
        bytes += more.reduce(0) { $0 + $1.entry.byteCount }
        isAwaited = isAwaited || more.contains { $0.done != nil }
    }

    mutating func take() -> [ApplyLane.Item] {
        defer { self = FollowerBacklog() }
        return items
    }
}
