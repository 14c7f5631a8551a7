import NIOCore

/// The limits of this module.
package enum ClusterClientLimits {
    /// A read of at most this many blocks is served in one response, which is faster than a direct
    /// read.
    static let indirectBlocksMax = 4
    /// How long the admin API waits until this gateway sees what it has changed.
    package static let adminWaitTimeout = Duration.seconds(5)
    /// The timeout of a background request that discards chunks.
    static let backgroundRequestTimeout = TimeAmount.seconds(10)
    /// Background requests (discards, reports of bad copies) in flight at once. Further ones are
    /// dropped: repair and garbage collection find those chunks later.
    static let backgroundRequestsMax = 256
}
