import Messages

/// When a bucket is due, and how far its pass has come. Pure; times are monotonic milliseconds.
///
/// It is kept in the leader's memory only, so a new leader begins a new pass.
struct LifecyclePass {
    /// Of the bucket's documents, when they were last read.
    private(set) var revision: UInt64 = 0
    private var rulesHash: Int?
    private(set) var dueAt: Int64
    /// When the pass after this one is due; `nil` until this one has begun.
    private var nextDueAt: Int64?
    /// The position among the rules' disjoint prefixes, and within that prefix.
    private(set) var prefix = 0
    private(set) var cursor: ProtoWalkCursor?
    var counts = LifecycleCounts()

    init(dueAt: Int64) { self.dueAt = dueAt }

    /// New rules begin a new pass at once. A change to another document does not.
    mutating func read(rules: [UInt8], revision: UInt64, now: Int64) {
        let hash = rules.hashValue
        if hash != rulesHash { self = Self(dueAt: min(dueAt, now)) }
        (rulesHash, self.revision) = (hash, revision)
    }

    mutating func begin(nextDueAt: Int64) { self.nextDueAt = self.nextDueAt ?? nextDueAt }

    mutating func advance(past page: ProtoWalkPage) {
        cursor = page.hasNext ? page.next : nil
        if !page.hasNext { prefix += 1 }
    }

    mutating func finish(now: Int64) {
        dueAt = max(nextDueAt ?? now, now)
        (nextDueAt, prefix, cursor, counts) = (nil, 0, nil, LifecycleCounts())
    }
}
