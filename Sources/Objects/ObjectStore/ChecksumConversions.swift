import Core
import S3

/// Converts between this module's checksum types, which mirror the catalogue's records, and those
/// of the S3 module, which computes checksums.
extension ObjectChecksum.Algorithm {
    package init(_ algorithm: ChecksumAlgorithm) {
        switch algorithm {
        case .crc32: self = .crc32
        case .crc32c: self = .crc32c
        case .crc64nvme: self = .crc64nvme
        case .sha1: self = .sha1
        case .sha256: self = .sha256
        case .sha512: self = .sha512
        case .md5: self = .md5
        case .xxhash64: self = .xxhash64
        case .xxhash3: self = .xxhash3
        case .xxhash128: self = .xxhash128
        }
    }

    package var s3Algorithm: ChecksumAlgorithm {
        switch self {
        case .crc32: .crc32
        case .crc32c: .crc32c
        case .crc64nvme: .crc64nvme
        case .sha1: .sha1
        case .sha256: .sha256
        case .sha512: .sha512
        case .md5: .md5
        case .xxhash64: .xxhash64
        case .xxhash3: .xxhash3
        case .xxhash128: .xxhash128
        }
    }
}

extension ObjectChecksum {
    package init(_ value: ChecksumValue) {
        self.init(
            algorithm: Algorithm(value.algorithm), value: value.bytes,
            isComposite: value.isComposite)
    }

    /// - Parameter partCount: The object's part count; used only for a composite checksum.
    /// - Returns: `nil` if the value has the wrong length.
    package func s3Value(partCount: Int) -> ChecksumValue? {
        guard value.count == algorithm.byteCount else { return nil }
        return ChecksumValue(
            algorithm: algorithm.s3Algorithm, bytes: value,
            compositePartCount: isComposite ? partCount : 0)
    }

    /// The checksum of an object from those of its parts.
    ///
    /// - Parameter parts: The parts' checksums in order, all of `algorithm`.
    /// - Returns: `nil` if there are no parts, one lacks its checksum, or the algorithm does not
    ///   support `type`.
    package static func ofParts(
        _ parts: [(value: [UInt8], size: Int)], _ algorithm: Algorithm, _ type: ChecksumType
    ) -> ObjectChecksum? {
        guard !parts.isEmpty, parts.allSatisfy({ $0.value.count == algorithm.byteCount }) else {
            return nil
        }
        let values = parts.map { ChecksumValue(algorithm: algorithm.s3Algorithm, bytes: $0.value) }
        switch type {
        case .composite:
            return ObjectChecksum(
                algorithm: algorithm, value: ChecksumCombine.composite(values).bytes,
                isComposite: true)
        case .fullObject:
            let sizes = zip(values, parts).map { (checksum: $0, bytes: $1.size) }
            return ChecksumCombine.fullObject(sizes).map {
                ObjectChecksum(algorithm: algorithm, value: $0.bytes)
            }
        }
    }
}
