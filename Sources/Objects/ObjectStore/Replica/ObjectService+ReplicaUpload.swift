import Core
import Foundation
import Messages

// Receives a multipart version from another site's bucket replication. Its parts arrive in an
// ordinary multipart upload. The upload's owner field holds a hash that identifies the version, so
// a later attempt finds the upload and resumes it.
extension ObjectService {
    /// Starts the upload for a version, or returns the existing one with the parts that it has.
    ///
    /// - Parameter policyHeaders: See ``CreateUploadRequest/policyHeaders``.
    package func openReplicaUpload(
        _ request: ReplicaRequest, policyHeaders: [ProtoNameValue]
    ) async throws(ObjectStoreError) -> ProtoReplicaUpload {
        var query = ProtoListUploads()
        query.bucket = request.bucket.id.rawValue
        query.prefix = request.key.data
        query.limit = UInt32(ObjectStoreLimits.pageEntriesMax)
        let owner = request.uploadOwner
        let earlier = try await checkedQuery(.listUploads(query), bucket: request.bucket.id).uploads
            .uploads
            .first { $0.key == request.key.data && $0.owner == owner }
        var upload = ProtoReplicaUpload()
        if let id = earlier.flatMap({ UploadID(bytes: $0.id) }) {
            upload.id = id.data
            upload.parts = try await allParts(of: id, request).parts.map { part in
                .with {
                    $0.number = part.number
                    $0.size = part.size
                    $0.etag = part.etag
                }
            }
            return upload
        }
        var create = CreateUploadRequest(request.address, owner: owner)
        // The owner record that is stored with each chunk needs the content type. The other
        // metadata arrives with the completion.
        create.attributes.headers = request.replica.head.headers.filter {
            $0.name == "content-type"
        }
        create.initiator = request.initiator
        create.policyHeaders = policyHeaders
        create.kms = request.kms
        create.kmsKeys = request.kmsKeys
        create.checksum = request.checksum?.algorithm
        upload.id = try await createUpload(create).upload.data
        return upload
    }

    /// Verifies the uploaded parts and commits the version. If the version is already stored,
    /// aborts the upload and only merges the metadata.
    package func completeReplicaUpload(_ request: ReplicaRequest) async throws(ObjectStoreError) {
        guard let id = UploadID(bytes: request.replica.upload) else { throw .noSuchUpload }
        let stored = try await allParts(of: id, request)
        guard stored.upload.owner == request.uploadOwner else { throw .noSuchUpload }
        let encryption = try await RequestKeys(kms: request.kmsKeys)
            .encryption(of: stored.upload.head, at: request.address, isWrite: true)
        var command = request.command(.put)
        command.version.head = encryption.encrypt(command.version.head)
        if stored.upload.head.hasKms { command.version.head.kms = stored.upload.head.kms }
        command.version.body.multipart.upload = id.data
        command.version.parts = request.replica.parts
        try await prepareBucket(for: request)
        do throws(ObjectStoreError) {
            try request.verify(stored.parts.map { PartInfo($0, encryption) })
            _ = try await commit(.storeReplica(command), bucket: request.bucket.id)
        } catch {
            switch error {
            case .versionChanged, .badDigest:
                try await ImportCleanup(self).abortImportUpload(
                    id.data, of: request.key.data, in: request.bucket.id)
            default: break
            }
            guard error == .versionChanged else { throw error }
            try await updateReplica(request)
        }
    }

    private func allParts(
        of id: UploadID, _ request: ReplicaRequest
    ) async throws(ObjectStoreError) -> ProtoPartList {
        let address = UploadAddress(request.address, upload: id)
        var all = ProtoPartList()
        repeat {
            let page = try await parts(
                of: address, request.bucket, after: Int(all.parts.last?.number ?? 0),
                limit: ObjectStoreLimits.partsPerPage)
            all.upload = page.upload
            all.isTruncated = page.isTruncated && !page.parts.isEmpty
            all.parts += page.parts
        } while all.isTruncated
        return all
    }
}

extension UploadInfo {
    fileprivate static let replicaPrefix = "replica/"

    /// Whether it collects the parts of a replica.
    package var isReplica: Bool { owner.hasPrefix(Self.replicaPrefix) }
}

extension ReplicaRequest {
    fileprivate var uploadOwner: String {
        let head = replica.head
        let fields = [
            initiator, version.description, head.etag, "\(size)", "\(head.modifiedMs)",
            checksum?.algorithm.rawValue ?? "", kms.map { "kms \($0.keyID?.text ?? "")" } ?? "",
        ]
        return UploadInfo.replicaPrefix
            + Hex.encode(Digest.of(Array(fields.joined(separator: "\n").utf8), .sha256))
    }

    /// Checks that the listed parts are stored, and that they match the version's size and
    /// checksum.
    fileprivate func verify(_ stored: [PartInfo]) throws(ObjectStoreError) {
        var rest = stored[...]
        var parts: [(value: [UInt8], size: Int)] = []
        for listed in replica.parts {
            rest = rest.drop { $0.number < listed.number }
            guard let part = rest.popFirst(), part.number == listed.number, part.etag == listed.etag
            else { throw .invalidPart(number: Int(listed.number)) }
            parts.append((part.checksum?.value ?? [], part.size))
        }
        guard !parts.isEmpty, [0, parts.count].contains(Int(replica.head.partCount)),
            parts.reduce(0, { $0 + $1.size }) == size
        else { throw .invalidRequest("The parts do not add up to the replica.") }
        // A version that the sender got by migration may not have its original part boundaries, so
        // a checksum of the parts' checksums cannot be verified.
        guard let checksum, !(checksum.isComposite && replica.isImported),
            let combined = ObjectChecksum.ofParts(
                parts, checksum.algorithm, checksum.isComposite ? .composite : .fullObject)
        else { return }
        guard combined == checksum else { throw .badDigest(declared: checksum.algorithm.rawValue) }
    }
}
