import Core
import NIOCore
import S3

/// The running digests of one body: MD5 for the ETag, and the checksums that were asked for.
struct BodyDigests: ~Copyable {
    struct Values: Sendable {
        let md5: [UInt8]
        let checksum: ObjectChecksum?
        /// See ``BodyClaims/needsDefaultCRC``; empty without it.
        let defaultCRC: [UInt8]
    }

    private var md5 = Digest(.md5)
    private let algorithm: ObjectChecksum.Algorithm?
    private var hasher: ChecksumHasher?
    private var defaultCRC: CRC64NVME?

    init(_ claims: BodyClaims) {
        algorithm = claims.checksum ?? claims.declared?.algorithm
        if let algorithm { hasher = ChecksumHasher(algorithm.named) } else { hasher = nil }
        defaultCRC = claims.needsDefaultCRC ? CRC64NVME() : nil
    }

    mutating func update(_ piece: ByteBuffer) {
        piece.withUnsafeReadableBytes { bytes in
            md5.update(bytes)
            hasher?.update(bytes)
            defaultCRC?.update(bytes)
        }
    }

    consuming func finish() -> Values {
        let value = hasher.take()?.finish().bytes
        let checksum = algorithm.flatMap { algorithm in
            value.map { ObjectChecksum(algorithm: algorithm, value: $0) }
        }
        let crc = defaultCRC?.value.bigEndianBytes ?? []
        return Values(md5: md5.finish(), checksum: checksum, defaultCRC: crc)
    }
}
