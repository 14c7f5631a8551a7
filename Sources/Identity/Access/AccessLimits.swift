import Core

/// The limits of this module.
enum AccessLimits {
    /// Parsed documents in memory, counted as a multiple of their text plus the compiled policy and
    /// a fixed amount for each bucket or key.
    static let bucketDocumentCacheBytes = ProcessMemory.cache(48 << 20, atLeast: 2 << 20)
    static let keyPolicyCacheBytes = ProcessMemory.cache(16 << 20, atLeast: 2 << 20)
    static let parsedDocumentFactor = 8
    static let documentEntryBytes = 1 << 10
    /// Attempts to change a bucket's documents despite concurrent changes, and how much the maximum
    /// random pause grows with each attempt.
    static let documentChangeAttemptsMax = 24
    static let documentChangePauseMilliseconds = 5
    /// The most access keys that a gateway keeps decrypted.
    static let accessKeysMax = 100_000
    /// The cache of decrypted session tokens and their policies, and the overhead of one entry.
    static let sessionCacheBytes = ProcessMemory.cache(8 << 20, atLeast: 2 << 20)
    static let sessionEntryBytes = 512
    /// A role session's token, which shares a request's 16 KiB of headers.
    static let roleTokenBytesMax = 8 << 10
    /// Pages of IAM changes in one fetch: three times the largest directory.
    static let iamPagesMax = 256
    /// The caches of compiled identity policies and of principals' rights, and the size of one
    /// reference from the second to the first.
    static let identityPolicyCacheBytes = ProcessMemory.cache(32 << 20, atLeast: 2 << 20)
    static let rightsCacheBytes = ProcessMemory.cache(16 << 20, atLeast: 2 << 20)
    static let policyReferenceBytes = 256
    /// IAM changes of one account that wait for their turn on one gateway.
    static let iamChangesWaitingMax = 128
    /// An IAM change starts no attempt later than this after its arrival.
    static let iamChangeMilliseconds: UInt64 = 20_000
}
