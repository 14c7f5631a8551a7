import Core

/// The limits on an S3 request. They follow Amazon S3's where it documents one.
package enum S3Limits {
    /// All header fields of a request, names and values (S3: 8 KB).
    package static let headerBytesMax = 16 << 10
    /// User metadata, names and values (S3: 2 KB).
    package static let userMetadataBytesMax = 2 << 10
    /// Headers in one request.
    package static let headerCountMax = 200
    /// Path and query as sent.
    package static let targetBytesMax = 16 << 10
    /// The longest path of an object, with every byte of its key percent-encoded.
    static let pathBytesMax = 256 + 3 * Limits.objectKeyBytesMax
    /// Longer text in an error repeats over-long input, and is cut to an excerpt.
    static let errorMessageBytesMax = 2 << 10
    static let errorDetailBytesMax = Limits.objectKeyBytesMax
    /// Query parameters in one request.
    package static let queryCountMax = 100
    /// The line that opens a chunk of an aws-chunked body.
    package static let chunkLineBytesMax = 512
    /// All trailer lines of an aws-chunked body.
    package static let trailerBytesMax = 4 << 10
    /// XML bodies: CompleteMultipartUpload with 10,000 parts is the largest (about 1.5 MiB with
    /// checksums); Delete with 1,000 keys of 1,024 bytes is next.
    package static let xmlBytesMax = 4 << 20
    package static let xmlDepthMax = 16
    package static let xmlElementsMax = 120_000
    /// Keys in one DeleteObjects; entries of one page of a listing.
    package static let deleteCountMax = 1000
    package static let pageMax = 1000
    /// A presigned request may be valid for seven days.
    package static let presignedSecondsMax = 604_800
    /// Clocks may differ by fifteen minutes.
    package static let clockSkewSeconds = 900
    /// The name of a region, which is part of the key of the signing-key cache.
    package static let regionBytesMax = 64
    /// Cached signing keys: access keys × dates × regions that are in use at a time.
    package static let signingKeysMax = 4096

    /// Asserts the relations between the limits. It runs at start-up and in a test.
    package static func check() {
        Limits.check()
        precondition(
            userMetadataBytesMax < headerBytesMax,
            "the user metadata limit must be below the header limit")
        precondition(
            Limits.partCountMax * 150 <= xmlBytesMax,
            "a list of all parts must fit in the XML body limit")
        precondition(
            deleteCountMax * Limits.objectKeyBytesMax < xmlBytesMax,
            "the keys of one DeleteObjects must fit in the XML body limit")
        precondition(
            chunkLineBytesMax < trailerBytesMax,
            "the chunk line limit must be below the trailer limit")
    }
}
