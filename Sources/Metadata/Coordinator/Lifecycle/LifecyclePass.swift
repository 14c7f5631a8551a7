import Messages

/// When a bucket's next lifecycle pass is due, and how far it has progressed. A pass is one walk
/// over the key prefixes that the bucket's rules name. Pure; times are monotonic milliseconds.
///
/// `LifecycleWorker` keeps this state in memory only, so a new leader begins a new pass.
struct LifecyclePass {
    /// The revision of the bucket's configuration documents when they were last read.
    private(set) var revision: UInt64 = 0
    private var rulesHash: Int?
    private(set) var dueAt: Int64
    /// When the pass after this one is due; `nil` until this one has begun.
    private var nextDueAt: Int64?
    /// The index of the current prefix among the rules' disjoint prefixes.
    private(set) var prefix = 0
    /// The position within that prefix; `nil` at its start.
    private(set) var cursor: ProtoWalkCursor?
    var counts = LifecycleCounts()

    init(dueAt: Int64) { self.dueAt = dueAt }

    /// Records the rules that were just read. Changed rules begin a new pass at once; a change to
    /// another of the bucket's documents does not.
    mutating func read(rules: [UInt8], revision: UInt64, now: Int64) {
        let hash = rules.hashValue
        if hash != rulesHash { self = Self(dueAt: min(dueAt, now)) }
        rulesHash = hash
        self.revision = revision
    }

    /// Sets when the next pass is due. Later calls during the same pass have no effect.
    mutating func begin(nextDueAt: Int64) { self.nextDueAt = self.nextDueAt ?? nextDueAt }

    mutating func advance(past page: ProtoWalkPage) {
        cursor = page.hasNext ? page.next : nil
        if !page.hasNext { prefix += 1 }
    }

    mutating func finish(now: Int64) {
        dueAt = max(nextDueAt ?? now, now)
        nextDueAt = nil
        prefix = 0
        cursor = nil
        counts = LifecycleCounts()
    }
}
