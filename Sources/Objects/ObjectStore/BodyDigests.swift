import Core
import NIOCore
import S3

/// The digests of an object that is copied whole, which the copy need not compute again. Reading
/// the source verifies each block's authentication tag, so the bytes are those that had these
/// digests.
struct KnownDigests: Sendable {
    var md5: [UInt8]?
    var checksum: ObjectChecksum?

    init() {}

    /// - Parameter source: With its checksum in plaintext.
    init(of source: ObjectInfo) {
        // An ETag of another store can look like an MD5, and a restore does not keep its origin.
        guard source.head.isHashed else { return }
        if !source.head.hasCustomerKey {
            md5 = Hex.decode(source.etag).flatMap { $0.count == 16 ? $0 : nil }
        }
        checksum = source.checksum
    }
}

/// Computes the digests of one body while it is uploaded: the MD5 for the ETag, and the requested
/// checksums.
package struct BodyDigests: ~Copyable {
    package struct Values: Sendable {
        package let md5: [UInt8]
        package let checksum: ObjectChecksum?
        /// The CRC64NVME of a part whose upload has no checksum algorithm; otherwise empty.
        let defaultCRC: [UInt8]
    }

    /// One of these three is set.
    private let knownMD5: [UInt8]?
    private var md5: Digest?
    private var sharedMD5: MD5Lanes.Stream?
    private let algorithm: ObjectChecksum.Algorithm?
    private var knownChecksum: [UInt8]?
    private var hasher: ChecksumHasher?
    private var defaultCRC: CRC64NVME?

    /// - Parameter lanes: If set, computes the MD5 in a batch with those of other uploads.
    package init(_ claims: BodyClaims, lanes: MD5Lanes? = nil) {
        knownMD5 = claims.known.md5
        if let lanes, claims.known.md5 == nil {
            md5 = nil
            sharedMD5 = MD5Lanes.Stream(lanes)
        } else {
            md5 = claims.known.md5 == nil ? Digest(.md5) : nil
            sharedMD5 = nil
        }
        let algorithm = claims.checksum ?? claims.declared?.algorithm
        self.algorithm = algorithm
        let known = claims.known.checksum.flatMap { $0.algorithm == algorithm ? $0.value : nil }
        knownChecksum = known
        if let algorithm, known == nil {
            hasher = ChecksumHasher(algorithm.s3Algorithm)
        } else {
            hasher = nil
        }
        defaultCRC = claims.needsDefaultCRC ? CRC64NVME() : nil
    }

    package mutating func update(_ piece: ByteBuffer) {
        piece.withUnsafeReadableBytes { bytes in
            md5?.update(bytes)
            sharedMD5?.update(bytes)
            hasher?.update(bytes)
            defaultCRC?.update(bytes)
        }
    }

    package consuming func finish() -> Values {
        let computed = hasher.take()?.finish().bytes
        let value = computed ?? knownChecksum
        let checksum = algorithm.flatMap { algorithm in
            value.map { ObjectChecksum(algorithm: algorithm, value: $0) }
        }
        let crc = defaultCRC?.value.bigEndianBytes ?? []
        let own = md5.take()?.finish()
        let shared = sharedMD5.take()?.finish()
        return Values(md5: own ?? shared ?? knownMD5 ?? [], checksum: checksum, defaultCRC: crc)
    }
}
