import Core
import NIOCore
import S3

/// Computes the digests of one body while it is uploaded: the MD5 for the ETag, and the requested
/// checksums.
package struct BodyDigests: ~Copyable {
    package struct Values: Sendable {
        package let md5: [UInt8]
        package let checksum: ObjectChecksum?
        /// The CRC64NVME of a part whose upload has no checksum algorithm; otherwise empty.
        let defaultCRC: [UInt8]
    }

    /// One of these two is set.
    private var md5: Digest?
    private var sharedMD5: MD5Lanes.Stream?
    private let algorithm: ObjectChecksum.Algorithm?
    private var hasher: ChecksumHasher?
    private var defaultCRC: CRC64NVME?

    /// - Parameter lanes: If set, computes the MD5 in a batch with those of other uploads.
    package init(_ claims: BodyClaims, lanes: MD5Lanes? = nil) {
        if let lanes {
            md5 = nil
            sharedMD5 = MD5Lanes.Stream(lanes)
        } else {
            md5 = Digest(.md5)
            sharedMD5 = nil
        }
        algorithm = claims.checksum ?? claims.declared?.algorithm
        if let algorithm { hasher = ChecksumHasher(algorithm.s3Algorithm) } else { hasher = nil }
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
        let value = hasher.take()?.finish().bytes
        let checksum = algorithm.flatMap { algorithm in
            value.map { ObjectChecksum(algorithm: algorithm, value: $0) }
        }
        let crc = defaultCRC?.value.bigEndianBytes ?? []
        let own = md5.take()?.finish()
        let shared = sharedMD5.take()?.finish()
        return Values(md5: own ?? shared ?? [], checksum: checksum, defaultCRC: crc)
    }
}
