import Core
import HTTPTransport

/// Limits on the time and size of requests to a cloud. They follow the providers' guides on
/// metadata services and throttling, and are shared by the clients of all three clouds.
package enum CloudLimits {
    /// One call, from connecting to the last byte.
    package static let callTime = Duration.seconds(5)
    /// One attempt to reach the metadata service, which is on this machine.
    package static let metadataTime = Duration.seconds(2)
    /// All calls of one round: a list with its pages and the tokens it needs.
    package static let roundTime = Duration.seconds(30)
    /// Detecting which cloud this machine runs on.
    package static let detectionTime = Duration.seconds(2)
    /// Attempts at one call to the metadata service.
    package static let metadataTries = 3
    /// The pause after the first attempt. It doubles each time, and jitter shortens it by up to
    /// half.
    package static let retryPause = Duration.milliseconds(200)
    /// After errors of an API: with full jitter.
    package static let backoff = Backoff(from: .seconds(1), to: .seconds(60))

    /// Pages of one list.
    package static let pagesMax = 50
    /// How long Azure's list of machines is kept after the list of interfaces has failed.
    package static let pendingTime = Duration.seconds(120)
    /// The page size to request. EC2 allows 5...1000, Compute Engine 500.
    package static let awsPageSize = 1000
    package static let gcpPageSize = 500
    /// Instances in one list. Any more are omitted, and the list is marked partial.
    package static let instancesMax = 10_000

    /// Bytes of one reply of a metadata service.
    package static let metadataBytesMax = TransportLimits.replyBytesMax
    /// Bytes of one page of a list: enough for EC2's full description of a thousand instances.
    package static let pageBytesMax = 16 << 20
    /// Elements of one page in XML.
    package static let pageElementsMax = 1_000_000
    /// Bytes of a secret (AWS allows 64 KiB, Google 64 KiB, Azure 25 KB).
    package static let secretBytesMax = 64 << 10
    /// Versions of a Google secret that one write destroys, and the newest that it keeps.
    static let secretVersionsDestroyedMax = 10
    static let secretVersionsKept = 2
    /// The most scheduled events that are examined.
    package static let eventsMax = 100

    /// How long a session with the metadata service of AWS lives (6 h, its maximum).
    package static let awsSessionSeconds = 21_600
    /// Credentials are refreshed this long before they expire.
    package static let refreshBefore = Duration.seconds(300)

    /// Asserts the relations between the limits. A test calls it.
    package static func check() {
        precondition(
            callTime * 2 <= roundTime, "a round must have time for two calls: a token and a page")
        precondition(
            metadataTime * metadataTries < roundTime,
            "all attempts at a metadata call must take less time than a round")
        precondition(
            awsPageSize <= 1000 && gcpPageSize <= 500,
            "page sizes must not exceed the limits of EC2 and Compute Engine")
        precondition(
            gcpPageSize * pagesMax >= instancesMax,
            "the page limit must allow listing the maximum number of instances")
        precondition(
            secretBytesMax * 2 <= pageBytesMax,
            "twice the secret size limit must fit in a page, to allow for JSON encoding")
    }
}
