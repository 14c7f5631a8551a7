import Core
import Foundation
import Messages
import ObjectStore
import S3

/// A bucket of another dstorage cluster, which keeps ids and times and orders versions itself.
struct PeerDestination: ReplicationDestination {
    /// From this size on, asking whether the peer has a version costs less than sending it twice.
    private static let probeBytesMin = 1 << 20

    let connection: TargetConnection
    let bucket: String

    func replicate(_ version: OutgoingVersion) async throws -> String {
        guard let content = version.content else {
            try await send(request(.marker, version))
            return ""
        }
        let wasThere = version.state.isStored || version.head.replication.isReplica
        if wasThere || version.record.isScanned || content.size >= Self.probeBytesMin {
            let isEdit = wasThere && ProtoChangeKind.edits.contains(version.record.kind)
            var replica = description(of: version)
            replica.reportsDeletion = true
            let response = try await update(version.id, of: version.key, to: replica)
            // A deletion there may be on its way here, unless a lock will refuse it.
            let isDeleted = response.fault?.mentions(ReplicaProtocol.deletedWords) == true
            if isEdit, isDeleted, version.legalHold != .on, version.activeRetention == nil {
                return ""
            }
            guard response.fault?.code == "NoSuchVersion" else {
                try Self.check(response)
                return ""
            }
            if isEdit, version.head.replication.isReplica { return "" }
        }
        if version.head.partCount > 0 || content.size > Limits.partBytesMax {
            try await upload(version, content)
        } else {
            try await put(version, content)
        }
        return ""
    }

    func delete(_ version: VersionID, of key: ObjectKey, record: ProtoChangeRecord) async throws {
        var request = request(.delete, key: key, version)
        let replica = ProtoReplica.with {
            ($0.head.etag, $0.head.size) = (record.etag, record.size)
        }
        // The edit's own record finds no version any more. A later hold at the peer still wins.
        if record.holdLiftedMs != 0 {
            var lifted = replica
            (lifted.head.legalHold, lifted.head.replication.legalHoldMs) = (
                .off, record.holdLiftedMs
            )
            let response = try await update(version, of: key, to: lifted)
            if response.fault?.code != "NoSuchVersion" { try Self.check(response) }
        }
        request.body = .bytes(try replica.serializedBytes())
        try await send(request)
    }

    /// An update without times changes nothing. None can describe a delete marker, so the peer
    /// refuses it for having other content.
    func presence(of version: VersionID, of key: ObjectKey, record: ProtoChangeRecord) async throws
        -> ReplicaPresence
    {
        var replica = ProtoReplica()
        (replica.head.etag, replica.head.size) = (record.isMarker ? "-" : record.etag, record.size)
        replica.reportsDeletion = true
        let response = try await update(version, of: key, to: replica)
        if let fault = response.fault {
            if fault.code == "NoSuchVersion" { return .absent }
            if fault.mentions(ReplicaProtocol.deletedWords) { return .excused }
            if fault.mentions("other content") { return record.isMarker ? .present : .excused }
        }
        try Self.check(response)
        return .present
    }

    private func update(_ id: VersionID, of key: ObjectKey, to replica: ProtoReplica) async throws
        -> TargetResponse
    {
        var request = request(.update, key: key, id)
        request.body = .bytes(try replica.serializedBytes())
        return try await connection.send(request)
    }

    private func put(_ version: OutgoingVersion, _ content: VersionContent) async throws {
        var replica = description(of: version)
        replica.md5 = Data(try await content.md5(of: 0..<content.size, etag: version.head.etag))
        var request = try request(.put, version)
        request.prefix = try replica.serializedBytes()
        request.headers.append(
            (ReplicaProtocol.descriptionHeader, ReplicaProtocol.summary(of: request.prefix)))
        request.body = content.size == 0 ? .bytes(request.prefix) : content.body(0..<content.size)
        try await send(request)
    }

    // MARK: Parts

    private struct Part {
        let number: UInt32
        let bytes: Range<Int>
        let etag: String?
    }

    /// After a failure the upload stays, and the next attempt sends only the parts that it lacks.
    private func upload(_ version: OutgoingVersion, _ content: VersionContent) async throws {
        let parts = try await Self.parts(of: content)
        let response = try await send(request(.open, version))
        guard let upload = try? ProtoReplicaUpload(serializedBytes: response.body),
            let id = UploadID(bytes: upload.id)
        else { throw ReplicationError.failed("the target did not return an upload id") }
        let stored = Dictionary(upload.parts.map { ($0.number, $0) }) { first, _ in first }
        var replica = description(of: version)
        replica.upload = upload.id
        replica.parts = try await connection.lanes.map(parts) { part in
            var done = ProtoCompletedPart()
            done.number = part.number
            if let known = stored[part.number], known.size == part.bytes.count {
                done.etag = known.etag
            } else {
                done.etag = try await send(part, of: content, key: version.key, to: id)
            }
            return done
        }
        var completion = try request(.complete, version)
        completion.body = .bytes(try replica.serializedBytes())
        try await send(completion)
    }

    /// An imported version without parts can be too large for one request.
    private static func parts(of content: VersionContent) async throws -> [Part] {
        var end = 0
        func next(_ number: Int, size: Int, etag: String?) -> Part {
            end += size
            return Part(number: UInt32(number), bytes: end - size..<end, etag: etag)
        }
        let own = try await content.parts()
        guard own.isEmpty else { return own.map { next($0.number, size: $0.size, etag: $0.etag) } }
        return PartLayout.internalParts(size: content.size, partBytesMax: Limits.partBytesMax)
            .map { next($0.number, size: $0.size, etag: nil) }
    }

    /// - Returns: Its ETag at the peer.
    private func send(
        _ part: Part, of content: VersionContent, key: ObjectKey, to upload: UploadID
    ) async throws -> String {
        var request = TargetRequest(method: "PUT", bucket: bucket, key: key)
        request.query = [("partNumber", "\(part.number)"), ("uploadId", upload.hex)]
        let md5 = try await content.md5(of: part.bytes, etag: part.etag)
        request.headers = [("content-md5", Base64.encode(md5))]
        request.body = content.body(part.bytes)
        let response = try await connection.send(request).checked(needing: "s3:PutObject")
        guard let etag = response.headers["etag"] else {
            throw ReplicationError.failed("the target did not return the ETag of a part")
        }
        return ETag.withoutQuotes(etag)
    }

    // MARK: Requests

    private func description(of version: OutgoingVersion) -> ProtoReplica {
        var replica = ProtoReplica(version.item)
        let name = version.storageClass ?? version.head.headers.storageClass
        replica.head.headers.storageClass = version.item.isMarker ? nil : name
        return replica
    }

    private func request(_ action: ReplicaAction, key: ObjectKey, _ id: VersionID) -> TargetRequest
    {
        var request = TargetRequest(method: "POST", bucket: bucket, key: key)
        request.query = [(ReplicaProtocol.parameter, action.rawValue), ("versionId", "\(id)")]
        return request
    }

    private func request(
        _ action: ReplicaAction, _ version: OutgoingVersion
    ) throws -> TargetRequest {
        var request = request(action, key: version.key, version.id)
        request.body = .bytes(try description(of: version).serializedBytes())
        guard action.writesData else { return request }
        if let key = version.kmsKeyID {
            request.headers.append(("x-amz-server-side-encryption", KMSOptions.method))
            request.headers.append((KMSOptions.keyIDHeader, key))
            let context = version.head.kms.context
            if !context.isEmpty { request.headers.append((KMSOptions.contextHeader, context)) }
        }
        return request
    }

    @discardableResult
    private func send(_ request: TargetRequest) async throws -> TargetResponse {
        let response = try await connection.send(request)
        try Self.check(response)
        return response
    }

    private static func check(_ response: TargetResponse) throws(ReplicationError) {
        if let fault = response.fault, fault.code == "InvalidBucketState" {
            throw .failed("the target responded with \(fault.summary)")
        }
        try response.checked(needing: "the actions in \"Bucket replication\" in the manual")
        // A proxy's page with status 200 must not pass for an acknowledgement.
        guard response.headers.has(ReplicaProtocol.versionHeader) else {
            throw .failed(
                "the response did not come from a dstorage gateway: check the target's URL")
        }
    }
}

extension ProtoReplica {
    fileprivate init(_ item: ProtoReplicationItem) {
        self.init()
        head = item.head.replicated
        tags = item.tags
        sequence = item.sequence &- item.head.origin.displacement
        isImported = item.head.hasOrigin && sequence < VersionID.importedSequenceEnd
    }
}
