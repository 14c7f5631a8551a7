import AdminAPI
import HTTPServer
import Core
import NIOCore
import ObjectStore
import S3

/// Every bound of this module, and how they relate.
package enum GatewayLimits {
    /// The default limit on one gateway's requests in flight. Further ones get `SlowDown`.
    package static let requestsInFlight = 1024
    /// Additional slots reserved for administrators, and the longest body of an IAM request in one.
    static let administratorRequests = 16
    static let administratorBodyBytesMax = 4 << 10
    /// A longer response counts against `GATEWAY_MEMORY` until it is sent.
    static let uncountedResponseBytesMax = 16 << 10
    /// A listing with metadata is sent in pieces of about this size.
    static let listingPieceBytes = 128 << 10
    /// Memory reserved for one such piece, and for the look-ups in flight.
    static let listingStreamBytes = 512 << 10
    /// The versions and delete markers that one forced delete removes.
    static let purgedVersionsMax = 100_000
    /// Look-ups in flight for one page of a listing.
    static let listingLookupsMax = 16
    /// Memory reserved for each byte of a request's document: the bytes, what is parsed from them,
    /// and a response that escapes each character of a key in up to six.
    static let documentMemoryFactor = 8
    /// Memory reserved while a page of a listing is fetched and written: 1,000 of the longest keys.
    static let listingBytes = 1_280 << 10
    /// A page with more bytes in its keys waits for its turn to be written.
    static let quickListingKeyBytes = 128 << 10
    /// Attempts at a listing whose document keeps outgrowing its memory reservation.
    static let listingAttemptsMax = 4
    /// The longest PUT that is hashed and encrypted on its connection's event loop.
    static let eventLoopBodyBytesMax = 32 << 10
    /// The most slow storage nodes that one heartbeat reports.
    static let slowNodesNamedMax = 4
    /// The interval of keep-alive bytes during a long copy or completion: many clients time out
    /// after a minute. An operation that fails within the first interval gets its own status.
    static let keepAliveInterval = Duration.seconds(15)
    /// At most one in this many request slots may hold a form or an STS request whose signature has
    /// not arrived yet, and for at most this long.
    static let unauthenticatedShare = 4
    static let unauthenticatedReadTimeout = TimeAmount.seconds(30)
    /// Accounts in which one single sign-on gets a session.
    static let signInAccountsMax = 20

    /// Relations between limits. Run once at start-up and once in a test.
    package static func check() {
        S3Limits.check()
        ThrottleLimits.check()
        precondition(
            HTTPLimits.decoderHeaderBytesMax >= S3Limits.headerBytesMax + S3Limits.targetBytesMax,
            "the HTTP decoder's header limit must cover the S3 header and target limits")
        precondition(AdminOperation.defaultBodyBytesMax <= S3Limits.xmlBytesMax)
        precondition(
            6 * PolicyLimits.keyBytesMax < AdminOperation.defaultBodyBytesMax,
            "the largest key policy, fully escaped, must fit in an admin request body")
        precondition(HTTPLimits.stallCheckInterval < HTTPLimits.stallTimeout)
        precondition(
            keepAliveInterval * 3 < HTTPLimits.stallTimeout,
            "three keep-alive intervals must be shorter than the stall timeout")
        precondition(
            keepAliveInterval > .milliseconds(ObjectStoreLimits.catalogueTimeout) + .seconds(2),
            "the keep-alive interval must exceed the catalogue timeout by more than 2 s")
    }
}
