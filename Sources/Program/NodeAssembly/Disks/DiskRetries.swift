import Core

/// Decides when the disk at one path is started again. Pure; times are monotonic milliseconds.
struct DiskRetries: Sendable {
    enum End: Sendable { case failedToStart, failedInService, removed }

    /// A disk that fails this often within the window stays out of service. Each return restarts
    /// `REPAIR_DELAY`, so its data would otherwise never be rebuilt.
    static let failuresMax = 3
    static let windowMilliseconds: UInt64 = 3_600_000

    /// The storage node whose failures are recorded; `nil` for a disk that never got an identity.
    private var node: NodeID?
    private var failures: [UInt64] = []
    private var backoff = Backoff(from: .seconds(2), to: .seconds(30))
    private var retryAt: UInt64 = 0
    private(set) var isRemoved = false

    var isExhausted: Bool { failures.count >= Self.failuresMax }

    mutating func note(_ end: End, of node: NodeID?, now: UInt64) {
        if node != self.node { self = DiskRetries() }
        self.node = node
        switch end {
        case .removed: isRemoved = true
        case .failedToStart: break
        case .failedInService:
            failures = failures.filter { now < $0 + Self.windowMilliseconds } + [now]
            backoff.reset()
        }
        retryAt = now + backoff.next().wholeMilliseconds
    }

    /// Another disk at the path starts at once.
    func allowsStart(of node: NodeID?, now: UInt64) -> Bool {
        node != self.node || !isRemoved && !isExhausted && now >= retryAt
    }
}
