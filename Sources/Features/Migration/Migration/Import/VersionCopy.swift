import Core
import Foundation
import Messages
import ObjectStore
import S3

/// What an import did to one version.
package enum ImportOutcome: Equatable, Sendable {
    case unchanged
    case copied(bytes: Int, replacesCopy: Bool)
    case updated
    case removed
    /// `version` is `nil` if it concerns the whole key.
    case failed(version: VersionID?, reason: String)
}

/// Performs one step of a plan. It reads the source after the stored revision was read, and commits
/// only on that revision, so an older observation never replaces a newer import.
struct VersionCopy: Sendable {
    let context: ImportContext
    let step: ImportStep
    let key: ObjectKey
    let version: VersionID
    /// Called with ``SourceObject/undecodedHeader``.
    var noteUndecodedHeader: @Sendable (String) -> Void = { _ in }

    init(_ context: ImportContext, _ step: ImportStep) throws {
        if let reason = ImportBounds.refusal(of: step.listed) { throw ImportFault.failed(reason) }
        self.context = context
        self.step = step
        key = ObjectKey(stored: step.listed.key)
        version = try VersionID(stored: step.listed.version)
    }

    var objects: ObjectService { context.objects }
    var size: Int { Int(step.listed.size) }
    var address: ObjectAddress { ObjectAddress(bucket: context.bucket, key: key) }

    func run() async throws -> ImportOutcome {
        switch step.action {
        case .put:
            try await put()
            return .copied(bytes: size, replacesCopy: step.stored != nil)
        case .update: return try await context.retrying { try await update() }
        default:
            try await context.retrying { try await commit(command()) }
            if step.action == .marker { return .copied(bytes: 0, replacesCopy: step.stored != nil) }
            return step.action == .remove ? .removed : .updated
        }
    }

    private func put() async throws {
        if size >= ObjectStoreLimits.earlyQuotaBytesMin {
            try await context.retrying { try await requireWanted() }
        }
        if size <= context.partBytesMax, PartLayout.count(inETag: step.listed.etag) == nil,
            try await context.retrying({ try await putWhole() })
        {
            return
        }
        try await MultipartCopy(self).run()
    }

    /// - Returns: `false`, with nothing stored, if the object has parts although its ETag shows
    ///   none.
    private func putWhole() async throws -> Bool {
        let bucket = context.bucket
        // That check describes a client's write, which frees nothing in a versioned bucket.
        if step.stored == nil { try await objects.checkQuota(forBytes: size, key, in: bucket) }
        let memory = try await context.admit(download: size)
        defer { withExtendedLifetime(memory) {} }
        let (response, body) = try await read(nil)
        guard response.head.partCount <= 1, !response.head.checksum.isComposite else {
            return false
        }
        let encryption = try await newEncryption(for: response)
        let stored = try await objects.writer.store(
            SourceDownload(self, range: 0..<size, body: body), length: size,
            owner: BodyOwner(
                bucket: bucket, key: key, headers: response.head.headers, encryption: encryption),
            claims: BodyClaims(
                contentMD5: response.etagDigest, declared: ObjectChecksum(response.head.checksum)))
        var command: ProtoImportVersion
        do {
            // A long download leaves time for the version to be changed or deleted.
            let isLong = size > Limits.chunkBytesMax
            command = self.command(isLong ? try await describe() : try await withTags(response))
        } catch {
            objects.writer.discard(stored)
            throw error
        }
        command.head.partCount = 0
        command.head.clearChecksum()
        if let checksum = stored.checksum { command.head.checksum = checksum.proto }
        command.head = encryption.encrypt(command.head)
        (command.body, command.missing) = (stored.body, stored.missing)
        _ = try await objects.commitBody(stored, in: bucket, by: .importVersion(command))
        return true
    }

    private func update() async throws -> ImportOutcome {
        let old = try await requireRevision()
        let command = command(try await describe())
        let new = command.head
        let isEqual =
            Set(old.head.headers) == Set(new.headers)
            && Set(old.head.userMetadata) == Set(new.userMetadata)
            && Set(old.tags.tags) == Set(command.tags.tags) && old.head.retention == new.retention
            && old.head.legalHold == new.legalHold && !step.moves
        if !isEqual || old.head.origin.fingerprint != new.origin.fingerprint {
            try await commit(command)
        }
        return isEqual ? .unchanged : .updated
    }

    // MARK: The source

    func read(_ range: Range<Int>?) async throws -> (object: SourceObject, body: any SourceBody) {
        let response = try await context.source.read(
            key, version: version, etag: step.listed.etag, range: range)
        if range == nil { try requireListed(response.object) }
        return response
    }

    /// The version's metadata and tags as they are now.
    func describe() async throws -> SourceObject {
        let object = try await context.source.head(key, version: version)
        try requireListed(object)
        return try await withTags(object)
    }

    private func withTags(_ object: SourceObject) async throws -> SourceObject {
        var object = object
        if object.tags == nil {
            object.tags = try await context.source.tags(of: key, version: version)
        }
        if let reason = ImportBounds.refusal(of: object) { throw ImportFault.failed(reason) }
        if let name = object.undecodedHeader { noteUndecodedHeader(name) }
        return object
    }

    private func requireListed(_ object: SourceObject) throws {
        guard object.head.etag == step.listed.etag else { throw ImportFault.changed }
        guard object.head.size == step.listed.size else {
            throw ImportFault.stale("the source lists \(size) bytes, but has \(object.head.size)")
        }
    }

    func newEncryption(for object: SourceObject) async throws(ObjectStoreError) -> BodyEncryption {
        guard let name = object.kmsKey, let kms = objects.importKeys else { return .standard }
        let id: KMSKeyID?
        do { id = name.isEmpty ? nil : try KMSKeyID(name) } catch { throw .kms(error) }
        return try await RequestKeys(kms: kms).newEncryption(
            KMSOptions(keyID: id), at: address, random: objects.random)
    }

    // MARK: The catalogue

    /// Avoids a large download whose commit would be refused.
    func requireWanted() async throws {
        let name = ProtoVersionName.with { ($0.key, $0.version) = (key.data, version.data) }
        guard try await ImportService(objects).overrides([name], in: context.bucket.id) == [false]
        else {
            throw ImportFault.overtaken
        }
        _ = try await requireRevision()
    }

    /// - Returns: The stored version, which is empty if there is none or a delete marker.
    private func requireRevision() async throws -> ProtoObjectFound {
        var query = ProtoGetObject()
        (query.bucket, query.key) = (context.bucket.id.rawValue, key.data)
        (query.version, query.withTags) = (version.data, true)
        let response = try await objects.query(.getObject(query), bucket: context.bucket.id)
        guard response.migration == context.target.migration else {
            throw ObjectStoreError.invalidBucketState("the bucket is not part of this migration")
        }
        let origin = response.hasMarker ? response.marker.origin : response.object.head.origin
        guard origin.revision == step.stored?.origin.revision ?? 0 else {
            throw ImportFault.overtaken
        }
        return response.object
    }

    func command(_ object: SourceObject? = nil) -> ProtoImportVersion {
        var command = ProtoImportVersion()
        (command.bucket, command.key) = (context.bucket.id.rawValue, key.data)
        (command.migration, command.action) = (context.target.migration, step.action)
        command.ifRevision = step.stored?.origin.revision ?? 0
        if let object { command.head = object.head }
        if let tags = object?.tags, !tags.isEmpty { command.tags.tags = tags }
        (command.head.version, command.head.modifiedMs) = (version.data, step.listed.modifiedMs)
        command.head.origin.sequence = step.sequence
        command.head.origin.fingerprint = step.listed.origin.fingerprint
        return command
    }

    func commit(_ command: ProtoImportVersion) async throws(ObjectStoreError) {
        _ = try await objects.commit(.importVersion(command), bucket: context.bucket.id)
    }
}

extension SourceObject {
    /// The MD5 in the ETag: of the bytes, or of the parts' MD5s. MinIO reports zeros for a file
    /// that it did not write itself.
    var etagDigest: [UInt8]? {
        let hasParts = PartLayout.count(inETag: head.etag) != nil
        guard isETagDigest, let digest = Hex.decode(head.etag.prefix { !hasParts || $0 != "-" }),
            digest.count == Digest.Algorithm.md5.byteCount, digest.contains(where: { $0 != 0 })
        else { return nil }
        return digest
    }
}
