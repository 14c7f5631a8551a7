import Core

/// Checksums of an object that was uploaded in parts, from those of its parts.
package enum ChecksumCombine {
    /// The checksum of the parts' checksums. - Parameter parts: One or more, in order, of one
    /// algorithm.
    package static func composite(_ parts: [ChecksumValue]) -> ChecksumValue {
        precondition(!parts.isEmpty)
        let joined = parts.flatMap(\.bytes)
        let sum = ChecksumHasher.of(joined, parts[0].algorithm)
        return ChecksumValue(
            algorithm: sum.algorithm, bytes: sum.bytes, compositePartCount: parts.count)
    }

    /// The checksum of all bytes, without reading them again.
    ///
    /// - Parameter parts: One or more, in order, of one of the CRCs, with their sizes in bytes.
    /// - Returns: `nil` for the other algorithms, which cannot be combined.
    package static func fullObject(_ parts: [(checksum: ChecksumValue, bytes: Int)])
        -> ChecksumValue?
    {
        precondition(!parts.isEmpty)
        let algorithm = parts[0].checksum.algorithm
        guard let field = PolynomialField(algorithm) else { return nil }
        var sum: UInt64 = 0
        for part in parts {
            let next = part.checksum.bytes.reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
            // The CRC of no bytes is 0, so the first part's value passes through unchanged.
            sum = field.multiply(field.power(bytes: part.bytes), sum) ^ next
        }
        let bytes = Array(sum.bigEndianBytes.suffix(algorithm.byteCount))
        return ChecksumValue(algorithm: algorithm, bytes: bytes)
    }
}

extension PolynomialField {
    fileprivate init?(_ algorithm: ChecksumAlgorithm) {
        switch algorithm {
        case .crc32: self = .crc32
        case .crc32c: self = .crc32c
        case .crc64nvme: self = .crc64nvme
        case .sha1, .sha256, .sha512, .md5, .xxhash64, .xxhash3, .xxhash128: return nil
        }
    }
}

/// ETags of objects uploaded in parts.
package enum MultipartETag {
    /// The MD5 of the parts' MD5s, followed by the number of parts. Without quotes.
    ///
    /// - Parameter partETags: 32 hex digits each.
    /// - Returns: `nil` if one is not an MD5.
    package static func of(_ partETags: [String]) -> String? {
        var digest = Digest(.md5)
        for tag in partETags {
            guard let bytes = Hex.decode(tag), bytes.count == 16 else { return nil }
            digest.update(bytes)
        }
        return "\(Hex.encode(digest.finish()))-\(partETags.count)"
    }
}
