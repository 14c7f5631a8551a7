import NIOCore

/// The limits of this module.
package enum ClusterClientLimits {
    /// A storage node answers a read of so many blocks at once, which is faster than a direct read.
    static let indirectBlocksMax = 4
    /// How long the admin API waits until this gateway sees what it has changed.
    package static let adminWait = Duration.seconds(5)
    /// What one discard or report of chunks may wait for an answer.
    static let chunkErrandDeadline = TimeAmount.seconds(10)
    /// Errands (discards, reports of bad copies) under way at once; more are dropped: repair and
    /// garbage collection find what they would have said.
    static let chunkErrandsMax = 256
}
