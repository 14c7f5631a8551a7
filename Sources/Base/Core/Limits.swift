/// Sizes that more than one module must agree on. Each module keeps its own limits in its own
/// `…Limits` file and checks there how they relate to these.
package enum Limits {
    /// Plaintext bytes that are encrypted as one AES-GCM block.
    package static let blockBytes = 64 << 10
    /// Bytes that encryption adds to a block: the GCM tag.
    package static let gcmTagBytes = 16
    /// An encrypted block. It is also the unit of the chunk store's checksums, so that a range of
    /// blocks is read, verified and decrypted without its neighbours.
    package static let encryptedBlockBytes = blockBytes + gcmTagBytes
    /// Plaintext bytes in one chunk, at most.
    package static let chunkBytesMax = 8 << 20
    /// Encrypted bytes in one chunk, at most.
    package static let encryptedChunkBytesMax = chunkBytesMax / blockBytes * encryptedBlockBytes
    /// Bytes of the encrypted owner record that is stored with a chunk, at most.
    package static let ownerRecordBytesMax = 2048
    /// Owner records that a gateway asks a storage node for at once.
    package static let ownerRecordsPerRequest = 100
    /// Encrypted bytes of an object that is stored inline in the catalogue, at most.
    package static let inlineBytesMax = 8 << 10
    /// Object keys: bytes of UTF-8 (S3 API, "Creating object key names").
    package static let objectKeyBytesMax = 1024
    /// Objects and versions with which a range has been measured. Not enforced.
    package static let supportedRangeObjects: UInt64 = 100_000_000
    /// S3's limits: one PUT or part, an object, parts in an upload.
    package static let partBytesMax = 5 << 30
    /// The minimum size of every part but the last.
    package static var partBytesMin: Int { ProcessOverrides.limit(5 << 20, tight: 40) }
    package static let objectBytesMax = 5 << 40
    package static let partCountMax = 10_000
    /// Nodes in one cluster, at most.
    package static let nodeCountMax = 2_000
    /// Copies of a chunk, at most. No release has accepted a larger `REPLICATION_FACTOR`.
    package static let replicationFactorMax = 8

    /// Relations between limits. Run once at start-up and once in a test.
    package static func check() {
        precondition(
            chunkBytesMax % blockBytes == 0,
            "the chunk size limit must be a multiple of the block size")
        precondition(
            inlineBytesMax <= encryptedBlockBytes,
            "an inline object must fit in one encrypted block")
        precondition(
            partBytesMin <= partBytesMax, "the minimum part size must not exceed the maximum")
        precondition(
            partBytesMax <= objectBytesMax,
            "the part size limit must not exceed the object size limit")
    }

    /// The encrypted size of `plainBytes` bytes of plaintext. A partial block also carries a tag.
    ///
    /// - Parameter plainBytes: 0 or more.
    package static func encryptedBytes(ofPlain plainBytes: Int) -> Int {
        precondition(plainBytes >= 0)
        return plainBytes + (plainBytes + blockBytes - 1) / blockBytes * gcmTagBytes
    }
}
