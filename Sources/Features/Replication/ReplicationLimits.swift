enum ReplicationLimits {
    /// The longest time in which a request neither sends nor receives anything.
    static let idle = Duration.seconds(30)
    /// The same for CompleteMultipartUpload, during which a store may copy the parts.
    static let completion = Duration.seconds(600)
    /// The same for requests that a client or an operator waits for.
    static let brief = Duration.seconds(10)
    /// The same for aborting an upload, which delays a shutdown.
    static let abort = Duration.seconds(2)
    /// Before each retry of a part, so that one broken connection does not restart a large object.
    static let partRetryPauses: [Duration] = [.zero, .seconds(1), .seconds(4)]

    static let responseBytes = 4 << 20
    /// Remote buckets whose region and settings are cached.
    static let buckets = 10_000
    static let settingsAge = Duration.seconds(10)
    /// After such a pause in its deliveries, a destination may be another one.
    static let checkAfterIdle = Duration.milliseconds(500)
    /// Between two looks at a check or a write that another delivery has begun.
    static let turnPause = Duration.milliseconds(5)
    /// Folders that are known not to be keys at a store.
    static let folders = 4_096
    /// Without a recent replica, so many versions are examined for a few that a store must have.
    static let sampled = 32
    static let witnesses = 4

    /// Versions in one step of a verification, and how many of them are compared at once.
    static let verifiedVersions = 100
    static let verifiedAtOnce = 8
    /// The bytes of a larger version are compared in steps of their own.
    static let verifiedInlineBytes = 256 << 10
    static let verifiedPieceBytes = 2 << 20
    static let verifyStep = Duration.seconds(3)
    /// Pages of a key's history in which a verification looks for the original of a replica.
    static let historyPages = 100

    /// Changes in flight to one target.
    static let changes = 32
    /// Objects of this size have their own share of memory, and fewer streams.
    static let largeBytes = 8 << 20
    static let largeStreams = 8
    /// Each of a target's two shares is this fraction of the gateway's memory for requests.
    static let memoryDivisor = 16
    static let memoryWait = Duration.seconds(3600)

    /// Versions of one key that are examined here.
    static let history = 100
    /// Versions of one key that are examined at a store that assigns its own ids.
    static let candidates = 32
}
