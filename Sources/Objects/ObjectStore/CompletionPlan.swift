import Core
import Messages
import S3

/// Validates a CompleteMultipartUpload request: matches the client's part list against the stored
/// parts, and computes the object's size, ETag and checksum. Does no I/O.
struct CompletionPlan {
    private let requested: [CompleteUploadRequest.Part]
    private let checksum: (algorithm: ObjectChecksum.Algorithm, type: ChecksumType)?
    private var next = 0
    private var checksums: [(value: [UInt8], size: Int)] = []
    private(set) var size = 0

    init(
        _ requested: [CompleteUploadRequest.Part], upload: UploadInfo
    ) throws(ObjectStoreError) {
        guard !requested.isEmpty, requested.count <= Limits.partCountMax else {
            throw .invalidRequest("You must specify between 1 and 10,000 parts")
        }
        for (left, right) in zip(requested, requested.dropFirst())
        where left.number >= right.number {
            throw .invalidPartOrder
        }
        self.requested = requested
        checksum = upload.checksum.map { ($0, upload.checksumType ?? .composite) }
    }

    /// Whether every requested part has been matched.
    var isComplete: Bool { next == requested.count }

    /// Matches the next page of stored parts, which must come in ascending order.
    mutating func add(_ parts: some Sequence<PartInfo>) throws(ObjectStoreError) {
        for part in parts {
            guard next < requested.count else { return }
            let wanted = requested[next]
            if part.number < wanted.number { continue }
            guard part.number == wanted.number, part.etag.utf8.elementsEqual(wanted.etag.utf8)
            else { throw .invalidPart(number: wanted.number) }
            let isLast = next == requested.count - 1
            guard isLast || part.size >= Limits.partBytesMin else {
                throw .entityTooSmall(part: part.number, size: part.size)
            }
            if let declared = wanted.checksum, declared != part.checksum,
                declared != part.defaultChecksum
            {
                throw .invalidPart(number: wanted.number)
            }
            try addChecksum(part)
            size += part.size
            next += 1
        }
        guard size <= Limits.objectBytesMax else {
            throw .entityTooLarge(bytesMax: Limits.objectBytesMax)
        }
    }

    private mutating func addChecksum(_ part: PartInfo) throws(ObjectStoreError) {
        guard let checksum else {
            return checksums.append((part.defaultChecksum?.value ?? [], part.size))
        }
        guard let stored = part.checksum, stored.algorithm == checksum.algorithm else {
            throw .invalidRequest(
                "The upload was created using a \(checksum.algorithm.rawValue) checksum. The "
                    + "complete request must include the checksum for each part. It was missing "
                    + "for part \(part.number) in the request.")
        }
        checksums.append((stored.value, part.size))
    }

    /// Throws if a requested part is missing. Call it after the last page.
    func finish() throws(ObjectStoreError) {
        guard isComplete else { throw .invalidPart(number: requested[next].number) }
    }

    /// The object's ETag; `nil` if a requested ETag is not an MD5, which no stored part matches.
    var etag: String? { MultipartETag.of(requested.map(\.etag)) }

    /// The object's checksum, which is CRC64NVME if the upload has no algorithm. In that case it is
    /// `nil` if one of the parts has no CRC, because release 0.1.0 wrote it.
    var objectChecksum: ObjectChecksum? {
        ObjectChecksum.ofParts(
            checksums, checksum?.algorithm ?? .crc64nvme, checksum?.type ?? .fullObject)
    }
}
