import Core
import Foundation
import Messages
import NIOCore
import ObjectStore

/// The hidden upload that collects the parts of one imported version. A later copy of the same
/// version, on any gateway, finds it and continues.
struct ImportUpload: Sendable {
    private let copy: VersionCopy
    private let object: SourceObject
    let address: UploadAddress
    let layout: [SourcePart]
    let encryption: BodyEncryption

    private var objects: ObjectService { copy.objects }
    private var bucket: BucketInfo { copy.context.bucket }
    private var id: Data { Data(address.upload.bytes) }
    private var algorithm: ObjectChecksum.Algorithm? {
        ObjectChecksum(object.head.checksum)?.algorithm
    }

    // MARK: Opening

    /// Also aborts the uploads for an earlier content of the version.
    static func open(
        _ copy: VersionCopy, _ object: SourceObject, layout: [SourcePart]
    ) async throws -> Self {
        let objects = copy.objects
        let bucket = copy.context.bucket.id
        // The owner field holds "version:content".
        let version = hash(copy.version.description) + ":"
        let content =
            "\(object.head.etag) \(copy.step.listed.modifiedMs) \(object.kmsKey ?? "") "
            + "\(object.head.checksum.algorithm.rawValue)"
        let owner = version + hash(content + layout.map { " \($0.number):\($0.size)" }.joined())
        let uploads = try await ImportCleanup(objects).importUploads(
            in: bucket, prefix: copy.key.data
        ).uploads
            .filter { $0.key == copy.key.data && $0.owner.hasPrefix(version) }
        for old in uploads where old.owner != owner {
            try await ImportCleanup(objects).abortImportUpload(old.id, of: old.key, in: bucket)
        }
        let id = uploads.first { $0.owner == owner }.flatMap { UploadID(bytes: $0.id) }
        let address = UploadAddress(copy.address, upload: id ?? objects.random.identifier())
        if id == nil {
            var command = ProtoCreateUpload()
            command.bucket = bucket.rawValue
            (command.upload.id, command.upload.key) = (Data(address.upload.bytes), copy.key.data)
            (command.upload.owner, command.upload.isImport) = (owner, true)
            command.upload.head = try await copy.newEncryption(for: object).encrypt(.init())
            _ = try await objects.commit(.createUpload(command), bucket: bucket)
        }
        var object = object
        let head = try await objects.parts(of: address, copy.context.bucket, after: 0, limit: 1)
            .upload.head
        if head.hasKms { object.head.kms = head.kms }
        let encryption = try await RequestKeys(kms: objects.importKeys)
            .encryption(of: head, at: copy.address, isWrite: true)
        return Self(
            copy: copy, object: object, address: address, layout: layout, encryption: encryption)
    }

    private static func hash(_ text: String) -> String {
        Hex.encode(Digest.of(Array(text.utf8), .sha256))
    }

    // MARK: Parts

    /// Copies the parts that it lacks, in parallel.
    func fill() async throws -> [PartInfo] {
        try encryption.requireKey()
        var end = 0
        let ranges = layout.map { part in
            end += part.size
            return (number: part.number, bytes: end - part.size..<end)
        }
        return try await copy.context.lanes.map(ranges) { part in
            try await copy.context.retrying { try await put(part.number, part.bytes) }
        }
    }

    private func put(_ number: Int, _ range: Range<Int>) async throws -> PartInfo {
        if let part = try await stored(number) { return PartInfo(part, encryption) }
        try await objects.checkQuota(
            forBytes: range.count, copy.key, part: (address.upload, number), in: bucket)
        let memory = try await copy.context.admit(download: range.count)
        defer { withExtendedLifetime(memory) {} }
        let body = try await objects.writer.store(
            SourceDownload(copy, range: range), length: range.count,
            owner: BodyOwner(
                bucket: bucket, key: copy.key, headers: object.head.headers,
                upload: address.upload, part: number, encryption: encryption),
            claims: BodyClaims(checksum: algorithm))
        return try await objects.commitPart(
            body, number: number, of: address, in: bucket, encryption)
    }

    private func stored(_ number: Int, withBody: Bool = false) async throws -> ProtoPart? {
        var query = ProtoListParts()
        (query.bucket, query.key) = (bucket.id.rawValue, copy.key.data)
        (query.upload, query.withBodies) = (id, withBody)
        (query.afterNumber, query.limit) = (UInt32(number - 1), 1)
        let list = try await objects.checkedQuery(.listParts(query), bucket: bucket.id).parts
        guard list.hasUpload else { throw ImportFault.overtaken }
        return list.parts.first { $0.number == number }
    }

    /// Reads the stored parts back, to compute the digests of another division of the same bytes.
    func digests(of sizes: [Int]) async throws -> [BodyDigests.Values] {
        let memory = try await copy.context.reserve(objects.memoryForCopy)
        defer { withExtendedLifetime(memory) {} }
        var unread = layout.filter { $0.size > 0 }[...]
        var reader: BodyReader?
        var piece = ByteBuffer()
        var values: [BodyDigests.Values] = []
        for size in sizes {
            var digests = BodyDigests(BodyClaims(checksum: algorithm))
            var left = size
            while left > 0 {
                let count = min(left, piece.readableBytes)
                if count > 0, let slice = piece.readSlice(length: count) {
                    digests.update(slice)
                    left -= count
                } else if let next = try await reader?.next() {
                    try await copy.context.charge(0)
                    piece = next
                } else {
                    reader = try await open(unread.popFirst())
                }
            }
            values.append(digests.finish())
        }
        return values
    }

    private func open(_ part: SourcePart?) async throws -> BodyReader {
        guard let part, let body = try await stored(part.number, withBody: true)?.body else {
            throw ImportFault.overtaken
        }
        return try objects.reader(of: body, size: part.size, in: bucket.id, encryption)
    }

    // MARK: Closing

    /// Commits the version, with the metadata that it has at the source by now.
    func complete(_ parts: [PartInfo], checksum: ObjectChecksum?, hidesParts: Bool) async throws {
        var command = copy.command(try await copy.describe())
        guard command.head.checksum == object.head.checksum else { throw ImportFault.changed }
        if let checksum { command.head.checksum = checksum.proto }
        command.head.partCount = hidesParts ? 0 : UInt32(parts.count)
        // Without a part count, clients would take it for a checksum of the whole object.
        if hidesParts, command.head.checksum.isComposite { command.head.clearChecksum() }
        if object.head.hasKms { command.head.kms = object.head.kms }
        command.head = encryption.encrypt(command.head)
        command.body.multipart.upload = id
        command.body.multipart.partCount = UInt32(parts.count)
        command.parts = parts.map { part in
            .with { ($0.number, $0.etag) = (UInt32(part.number), part.etag) }
        }
        try await copy.commit(command)
    }

    func abort() async throws(ObjectStoreError) {
        try await ImportCleanup(objects).abortImportUpload(id, of: copy.key.data, in: bucket.id)
    }
}
