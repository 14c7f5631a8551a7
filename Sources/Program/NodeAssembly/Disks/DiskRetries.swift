import Core

/// Decides when the disk at one path is started again. Pure; times are monotonic milliseconds.
struct DiskRetries: Sendable {
    enum End: Sendable { case failedToStart, failedInService, removed }

    /// Each return of a disk restarts `REPAIR_DELAY`. One that keeps failing therefore stays out,
    /// or its data would never be rebuilt.
    static let failuresMax = 3
    static let windowMilliseconds: UInt64 = 3_600_000
    static let pauseMilliseconds: ClosedRange<UInt64> = 2_000...30_000

    /// The disk that the rest is about; `nil` for one that never got an identity.
    private var node: NodeID?
    private var failures: [UInt64] = []
    private var pause: UInt64 = 0
    private var retryAt: UInt64 = 0
    private(set) var isRemoved = false

    var isExhausted: Bool { failures.count >= Self.failuresMax }

    mutating func note(_ end: End, of node: NodeID?, now: UInt64) {
        if node != self.node { self = DiskRetries() }
        self.node = node
        switch end {
        case .removed: isRemoved = true
        case .failedToStart: pause = min(pause * 2, Self.pauseMilliseconds.upperBound)
        case .failedInService:
            failures = failures.filter { now < $0 + Self.windowMilliseconds } + [now]
            pause = 0
        }
        pause = max(pause, Self.pauseMilliseconds.lowerBound)
        retryAt = now + pause
    }

    /// Another disk at the path starts at once.
    func allowsStart(of node: NodeID?, now: UInt64) -> Bool {
        node != self.node || !isRemoved && !isExhausted && now >= retryAt
    }
}
