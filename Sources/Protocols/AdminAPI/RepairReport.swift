package struct RepairRoutes: Sendable {
    package let show = AdminRoute<NoBody, RepairReport>(
        "GET /repair", .getStatus, "Show what repair and rebalancing have left to copy")
}

/// What repair and rebalancing have left to copy.
package struct RepairReport: Codable, Sendable, Equatable {
    /// Copies of chunks. `bytes` is an estimate, from the mean size of the stored chunks.
    package struct Work: Codable, Sendable, Equatable {
        package var chunks: UInt64 = 0
        package var bytes: UInt64 = 0
        /// Copies of whole partitions, for moves.
        package var partitions: UInt64?
        /// Whether `chunks` is an estimate too, from the mean size of a partition.
        package var isEstimate = false

        package init() {}
    }

    package struct Node: Codable, Sendable, Equatable {
        package var label: String
        package var receivedBytesPerSecond: UInt64
        /// Its `REPAIR_RATE`.
        package var limitBytesPerSecond: UInt64
        /// What client load leaves of the limit.
        package var allowedBytesPerSecond: UInt64

        package init(label: String, received: UInt64, limit: UInt64, allowed: UInt64) {
            self.label = label
            receivedBytesPerSecond = received
            limitBytesPerSecond = limit
            allowedBytesPerSecond = allowed
        }
    }

    /// Nothing is left, and every node that could know otherwise has responded.
    package var isFinished = false
    /// The sum of the six kinds below.
    package var left = Work()
    package var queued = Work()
    package var moving = Work()
    package var notBegun = Work()
    /// Storage nodes' own repair after damage.
    package var local = Work()
    /// On nodes that are down and not yet marked lost.
    package var awaitingDelay = Work()
    package var noDestination = Work()
    /// Chunks that one more failure would lose.
    package var lastCopies = Work()
    /// Over the last five seconds.
    package var bytesPerSecond: UInt64 = 0
    /// `nil` while nothing is being copied, or some of the work cannot begin.
    package var estimatedSeconds: UInt64?
    /// What repair waits for, as text for operators.
    package var blockers: [String] = []
    /// The nodes and ranges whose counts are missing, as text for operators.
    package var unknown: [String] = []
    package var nodes: [Node] = []

    package init() {}
}
