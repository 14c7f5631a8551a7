import Core

/// The checksums that S3 keeps with an object.
package enum ChecksumAlgorithm: String, Sendable, CaseIterable {
    case crc32 = "CRC32"
    case crc32c = "CRC32C"
    case crc64nvme = "CRC64NVME"
    case sha1 = "SHA1"
    case sha256 = "SHA256"
    case sha512 = "SHA512"
    case md5 = "MD5"
    case xxhash64 = "XXHASH64"
    case xxhash3 = "XXHASH3"
    case xxhash128 = "XXHASH128"

    package var byteCount: Int {
        switch self {
        case .crc32, .crc32c: 4
        case .crc64nvme, .xxhash64, .xxhash3: 8
        case .md5, .xxhash128: 16
        case .sha1: 20
        case .sha256: 32
        case .sha512: 64
        }
    }

    /// `x-amz-checksum-crc32`; also the name of the element in documents, in other case.
    package var headerName: String {
        switch self {
        case .crc32: "x-amz-checksum-crc32"
        case .crc32c: "x-amz-checksum-crc32c"
        case .crc64nvme: "x-amz-checksum-crc64nvme"
        case .sha1: "x-amz-checksum-sha1"
        case .sha256: "x-amz-checksum-sha256"
        case .sha512: "x-amz-checksum-sha512"
        case .md5: "x-amz-checksum-md5"
        case .xxhash64: "x-amz-checksum-xxhash64"
        case .xxhash3: "x-amz-checksum-xxhash3"
        case .xxhash128: "x-amz-checksum-xxhash128"
        }
    }

    /// `ChecksumCRC32`
    package var elementName: String { "Checksum\(rawValue)" }

    package init?(headerName: String) {
        guard headerName.utf8.starts(with: "x-amz-checksum-".utf8),
            let algorithm = Self.allCases.first(where: { $0.headerName == headerName })
        else { return nil }
        self = algorithm
    }

    /// - Parameter requested: The value of a header that names an algorithm.
    package init(requested: String) throws(S3Error) {
        guard let algorithm = Self(rawValue: requested.uppercased()) else {
            throw S3Error(
                .invalidRequest,
                "Checksum algorithm provided is unsupported. Please try again with any of the "
                    + "valid types: [\(Self.allCases.map(\.rawValue).joined(separator: ", "))]")
        }
        self = algorithm
    }
}

/// A checksum of an object or a part.
package struct ChecksumValue: Hashable, Sendable {
    package let algorithm: ChecksumAlgorithm
    /// The digest, with CRCs in big-endian order; `algorithm.byteCount` bytes.
    package let bytes: [UInt8]
    /// The number of part checksums that it covers; 0 if it covers the object's bytes.
    package let compositePartCount: Int

    package init(algorithm: ChecksumAlgorithm, bytes: [UInt8], compositePartCount: Int = 0) {
        precondition(bytes.count == algorithm.byteCount)
        self.algorithm = algorithm
        self.bytes = bytes
        self.compositePartCount = compositePartCount
    }

    package var isComposite: Bool { compositePartCount > 0 }

    /// `x-amz-checksum-type`
    package var typeName: String { isComposite ? "COMPOSITE" : "FULL_OBJECT" }

    /// As in headers and documents: Base64, and `-N` for a checksum of N checksums.
    package var text: String {
        let text = Base64.encode(bytes)
        return isComposite ? "\(text)-\(compositePartCount)" : text
    }

    /// - Returns: `nil` for anything but Base64 of the right number of bytes (and perhaps `-N`).
    package init?(algorithm: ChecksumAlgorithm, text: String) {
        let parts = text.split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count <= 2, let bytes = Base64.decode(String(parts[0])),
            bytes.count == algorithm.byteCount
        else { return nil }
        var partCount = 0
        if parts.count == 2 {
            guard let count = Int(parts[1]), (1...Limits.partCountMax).contains(count) else {
                return nil
            }
            partCount = count
        }
        self.init(algorithm: algorithm, bytes: bytes, compositePartCount: partCount)
    }

    /// The request's `x-amz-checksum-…` header, if it has one.
    package init?(in headers: S3Headers) throws(S3Error) {
        var found: ChecksumValue?
        for field in headers {
            guard let algorithm = ChecksumAlgorithm(headerName: field.name) else { continue }
            guard found == nil else {
                throw S3Error(
                    .invalidRequest,
                    "Expecting a single x-amz-checksum- header. Multiple checksum Types are not "
                        + "allowed.")
            }
            found = ChecksumValue(algorithm: algorithm, text: field.value)
            guard found != nil else {
                throw S3Error(.invalidRequest, "Value for \(field.name) header is invalid.")
            }
        }
        guard let found else { return nil }
        self = found
    }
}

/// A running checksum of any of S3's algorithms.
package struct ChecksumHasher: ~Copyable, Sendable {
    package let algorithm: ChecksumAlgorithm
    // Only the one that `algorithm` names is fed.
    private var crc32 = CRC32()
    private var crc32c = CRC32C()
    private var crc64nvme = CRC64NVME()
    private var digest: Digest?
    private var xxHash: XXHash?

    package init(_ algorithm: ChecksumAlgorithm) {
        self.algorithm = algorithm
        switch algorithm {
        case .crc32, .crc32c, .crc64nvme: break
        case .sha1: digest = Digest(.sha1)
        case .sha256: digest = Digest(.sha256)
        case .sha512: digest = Digest(.sha512)
        case .md5: digest = Digest(.md5)
        case .xxhash64: xxHash = XXHash(.xxh64)
        case .xxhash3: xxHash = XXHash(.xxh3)
        case .xxhash128: xxHash = XXHash(.xxh128)
        }
    }

    package mutating func update(_ bytes: UnsafeRawBufferPointer) {
        switch algorithm {
        case .crc32: crc32.update(bytes)
        case .crc32c: crc32c.update(bytes)
        case .crc64nvme: crc64nvme.update(bytes)
        case .sha1, .sha256, .sha512, .md5: digest?.update(bytes)
        case .xxhash64, .xxhash3, .xxhash128: xxHash?.update(bytes)
        }
    }

    package consuming func finish() -> ChecksumValue {
        let bytes =
            switch algorithm {
            case .crc32: crc32.value.bigEndianBytes
            case .crc32c: crc32c.value.bigEndianBytes
            case .crc64nvme: crc64nvme.value.bigEndianBytes
            case .sha1, .sha256, .sha512, .md5: digest.take()?.finish() ?? []
            case .xxhash64, .xxhash3, .xxhash128: xxHash.take()?.digest() ?? []
            }
        return ChecksumValue(algorithm: algorithm, bytes: bytes)
    }

    package static func of(_ bytes: [UInt8], _ algorithm: ChecksumAlgorithm) -> ChecksumValue {
        var hasher = ChecksumHasher(algorithm)
        bytes.withUnsafeBytes { hasher.update($0) }
        return hasher.finish()
    }
}
