/// The limits of this module.
enum VolumeLimits {
    static let threads = 8
    static let jobsPerThread = 256

    static let formatBytes = 1 << 20
    /// MinIO's erasure sets have up to 16 drives.
    static let setDrives = 32
    /// An `xl.meta` without its inline data: about 60,000 versions.
    static let metadataBytes = 32 << 20
    /// From this size on, about 40 versions, an `xl.meta` gets an index.
    static let indexedBytesMin = 16 << 10
    /// Of each drive. The entries, about 50 bytes each, suffice for two keys of the largest size.
    static let indexes = 256
    static let indexEntries = 4 * elements
    /// An `fs.json` with 10,000 parts.
    static let fileMetadataBytes = 4 << 20
    /// The first read of an `xl.meta`, which covers most.
    static let metadataPrefixBytes = 4 << 10
    /// The elements of one MessagePack array or map, and the versions of one key.
    static let elements = 1 << 17
    /// Larger than any object, and small enough that sums over parts cannot overflow.
    static let sizes = 0...(1 << 46)
    /// MinIO has used 10 MiB and 1 MiB.
    static let blockBytes = 1...(16 << 20)
    /// The maximum of the S2 format.
    static let compressedBlockBytes = 4 << 20
    /// What a download returns at a time.
    static let pieceBytes = 512 << 10

    /// A file with settings or an identity.
    static let systemFileBytes = 8 << 20
    static let identityFiles = 200_000
    static let identityBytes = 32 << 20
    static let buckets = 500_000

    /// Twice the longest key. It bounds the depth of a listing's recursion.
    static let pathBytes = 2_048
    /// A page ends after this many folder entries, even if it is empty.
    static let pageSteps = 10_000
    /// The sorted entries of one folder. A larger folder is read once for each such window.
    static let windowBytes = 12 << 20
    static let cacheBytes = 32 << 20
    static let cachedWindows = 256
    /// Smaller folders are read for each page.
    static let cachedEntriesMin = 256
    /// A changed folder is read again once this multiple of the last read's duration has passed.
    static let rereadFactor = 20
}
