package enum SourceLimits {
    /// The longest wait for the next bytes of a response.
    package static let idle = Duration.seconds(30)
    /// The same for a listing, for which a store may scan a large directory.
    package static let listing = Duration.seconds(120)
    /// The first retry replaces a kept connection that the source has closed.
    package static let retryPauses: [Duration] = [.zero, .milliseconds(100)]
    /// How long a bucket's versioning and object lock state is cached.
    package static let settingsAge = Duration.seconds(10)
    /// How long, and for how many folders, it is cached whether a key has the folder's name.
    package static let folderAge = Duration.seconds(2)
    package static let folders = 1_000
    /// How long MinIO's counts, which cover all buckets, are cached.
    package static let usageAge = Duration.seconds(2)

    package static let errorBytes = 64 << 10
    package static let documentBytes = 4 << 20
    /// 1,000 versions with the longest keys, metadata and tags.
    package static let listingBytes = 32 << 20
    package static let listingElements = 500_000
    package static let buckets = 100_000

    /// Pages that are searched for one version of a key.
    package static let lookupPages = 200
    /// Empty pages in a row of a plain listing. A store may return them while it skips deleted
    /// keys.
    package static let emptyPages: UInt64 = 100_000
    /// Requests after which a directory walk returns a short page.
    static let walkRequests = 100
    /// Concurrent requests for the part sizes of one object.
    package static let partRequests = 8
}
