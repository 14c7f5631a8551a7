import Access
import Core
import HTTPServer
import HTTPTypes
import Messages
import NIOCore
import ObjectStore
import S3

/// The receiving end of replication between two clusters.
extension S3Handler {
    /// Adds the headers by which a source recognizes this kind of destination.
    func announcingReplicas(_ reply: Reply, _ request: S3Request) throws(S3Error) -> Reply {
        guard request.user != nil, let version = HTTPField.Name(ReplicaProtocol.versionHeader),
            let bucket = HTTPField.Name(ReplicaProtocol.bucketHeader),
            let timeline = HTTPField.Name(ReplicaProtocol.timelineHeader)
        else { return reply }
        var reply = reply
        reply.fields[version] = "\(ReplicaProtocol.version)"
        reply.fields[bucket] = try request.bucketAccess().info.id.description
        reply.fields[timeline] = "\(access.timeline)"
        return reply
    }

    func replicate(_ action: ReplicaAction, _ request: S3Request) async throws -> Reply {
        guard request.user != nil else { throw S3Error(.accessDenied) }
        switch action {
        case .put: try await putReplica(request)
        case .open: return try await openReplicaUpload(request)
        case .complete: try await request.objects.completeReplicaUpload(described(action, request))
        case .marker: try await request.objects.putReplicaMarker(described(action, request))
        case .update: try await request.objects.updateReplica(described(action, request))
        case .delete: try await request.objects.deleteReplica(described(action, request))
        }
        return Reply(200)
    }

    private func putReplica(_ request: S3Request) async throws {
        let protection = try BodyProtection(request.headers, payload: request.proof.payload)
        guard protection.md5 == nil, protection.algorithm == nil else {
            throw S3Error(.invalidRequest, "The checksum of a replica belongs in its description.")
        }
        let text = request.headers[ReplicaProtocol.descriptionHeader] ?? ""
        guard let length = Int(text.prefix { $0 != ":" }),
            (0...ReplicaProtocol.descriptionBytesMax).contains(length)
        else {
            throw S3Error.invalidArgument(
                ReplicaProtocol.descriptionHeader, text, "The description's length is out of range."
            )
        }
        var body = DescribedBody(RequestBodySource(request.exchange, request.proof, protection))
        let description = try await body.read(prefix: length)
        guard ReplicaProtocol.summary(of: description) == text else {
            throw ObjectStoreError.badDigest(declared: ReplicaProtocol.descriptionHeader)
        }
        let replica = try replica(description, .put, request)
        guard protection.bytes == length + Int(replica.replica.head.size) else {
            throw S3Error(.incompleteBody)
        }
        try await request.objects.putReplica(replica, body: body)
    }

    private func openReplicaUpload(_ request: S3Request) async throws -> Reply {
        let replica = try await described(.open, request)
        let headers = request.grant.authorizer.context.headers
            .filter { S3Operation.isInheritedByParts(header: $0.name) }
            .map { field in ProtoNameValue.with { ($0.name, $0.value) = field } }
        return try await listing(request) { _ in
            let upload = try await request.objects.openReplicaUpload(
                replica, policyHeaders: headers)
            return Reply(200, body: .bytes(ByteBuffer(bytes: try upload.serializedData())))
        }
    }

    /// Reads the replica's description from a request whose body contains nothing else.
    private func described(
        _ action: ReplicaAction, _ request: S3Request
    ) async throws -> ReplicaRequest {
        let bytesMax =
            action == .complete
            ? ReplicaProtocol.partListBytesMax : ReplicaProtocol.descriptionBytesMax
        let body = try await document(of: request, bytesMax: bytesMax, tooLarge: .entityTooLarge)
        return try replica(body, action, request)
    }

    private func replica(
        _ description: [UInt8], _ action: ReplicaAction, _ request: S3Request
    ) throws -> ReplicaRequest {
        guard let version = VersionID(anyText: request.versionText ?? "") else {
            throw ObjectStoreError.invalidVersionID
        }
        guard request.customerKey == nil else { throw S3Error.notImplemented("SSE-C for replicas") }
        var replica = try ReplicaRequest(
            description, key: try ObjectKey(request.target.key ?? []), version: version,
            in: try request.bucketAccess().info)
        guard replica.replica.head.etag.isEmpty == (action == .marker) || action == .delete else {
            throw S3Error(.invalidRequest, "A version has an ETag, and a delete marker has none.")
        }
        let permissions = try ReplicaPermissions(request, replica.replica)
        try permissions.require(for: action)
        replica.bypassesGovernance = try permissions.allowsBypass()
        replica.initiator = request.initiator
        (replica.kms, replica.kmsKeys) = (try request.kmsOptions(), kmsKeys(for: request))
        return replica
    }
}

/// The data that follows a description.
private struct DescribedBody: ByteSource {
    private let source: RequestBodySource
    private var rest: ByteBuffer?

    init(_ source: RequestBodySource) { self.source = source }

    mutating func read(prefix length: Int) async throws -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count < length {
            guard var piece = try await source.next() else { throw S3Error(.incompleteBody) }
            bytes += piece.readBytes(length: min(length - bytes.count, piece.readableBytes)) ?? []
            if piece.readableBytes > 0 { rest = piece }
        }
        return bytes
    }

    mutating func next() async throws -> ByteBuffer? {
        if let piece = rest.take() { return piece }
        return try await source.next()
    }
}
