enum ReplicationLimits {
    /// The longest time in which a request neither sends nor receives anything.
    static let idle = Duration.seconds(30)
    /// The same for CompleteMultipartUpload, during which a store may copy the parts.
    static let completion = Duration.seconds(600)
    /// The same for requests that a client or an operator waits for, and for cleaning up.
    static let brief = Duration.seconds(10)
    static let responseBytes = 4 << 20
    /// Remote buckets whose region and settings are cached.
    static let buckets = 10_000
}
