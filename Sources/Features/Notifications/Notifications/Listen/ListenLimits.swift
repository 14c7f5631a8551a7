/// The limits of ListenBucketNotification. Times are in milliseconds.
enum ListenLimits {
    /// Listeners on one gateway: in all, of one account, and anonymous ones. They also take at most
    /// a quarter of the requests in flight.
    static let listenersMax = 128
    static let accountListenersMax = 32
    static let anonymousListenersMax = 4
    /// How long a watch outlasts a gateway that has crashed.
    static let lifetime: UInt32 = 60_000
    static let renewal: UInt64 = 15_000
    /// Of a long poll. A shutdown or a revoked permission is noticed between two polls.
    static let wait: UInt32 = 1_000
    /// Between the starts of two polls, which a change to any bucket of the range ends.
    static let pollInterval: UInt64 = 25
    static let retryPause: UInt64 = 500
    static let dropTimeout: UInt64 = 2_000
    static let keepAliveSecondsMax = 10
    static let pageRecordsMax = 500
    /// Records that are sent before an acknowledgement is worth a Raft write.
    static let ackRecordsMin = 50
    static let writeBytes = 64 << 10
}
