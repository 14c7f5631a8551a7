import Core
import S3
import S3Client

/// What a versioned bucket at a target has revealed about itself.
struct DestinationFacts: Sendable {
    enum Store {
        case dstorage, minIO, other
    }

    let store: Store
    let keys: KeySpace
    /// Changes with the bucket of a dstorage, and with the URL of another store.
    let identity: String
    /// Only a dstorage reports it.
    let timeline: String?

    /// - Throws: ``ReplicationError/failed(_:)`` if the bucket cannot take replicas.
    init(of bucket: String, at connection: TargetConnection) async throws {
        guard connection.settings.allows(bucket: bucket) else {
            throw ReplicationError.failed("the target's option buckets does not allow \(bucket)")
        }
        let response = try await connection.setting("versioning", of: bucket)
        if let fault = response.fault {
            throw ReplicationError.failed(
                ReplicationError(fault, needing: "s3:GetBucketVersioning").reason)
        }
        guard !response.headers.isFromCloudStorage else {
            throw ReplicationError.failed(
                "the target is Google Cloud Storage, which has no delete markers and so cannot hold "
                    + "replicas: back up to gs:// instead")
        }
        guard try response.document("VersioningConfiguration").text(of: "Status") == "Enabled"
        else {
            throw ReplicationError.notVersioned(bucket)
        }
        let url = "\(connection.settings.route.endpoint)"
        identity =
            response.headers[ReplicaProtocol.bucketHeader].map { String($0.prefix(64)) }
            ?? Hex.encode(Digest.of(url.utf8, .sha256).prefix(16))
        timeline = response.headers[ReplicaProtocol.timelineHeader].map { String($0.prefix(64)) }
        switch (response.headers[ReplicaProtocol.versionHeader], connection.settings.dialect) {
        case (.some, _) where timeline == nil:
            throw ReplicationError.failed(
                "the target is a dstorage of a release before 0.4.0, or has not finalized that "
                    + "upgrade: upgrade it")
        // Whatever the option says: it would send ordinary writes back to this site.
        case (.some, _): store = .dstorage
        case (nil, .minio): store = .minIO
        case (nil, .s3): store = .other
        case (nil, .auto):
            store = response.headers["server"]?.hasPrefix("MinIO") == true ? .minIO : .other
        }
        guard store != .dstorage || connection.settings.sendsTags else {
            throw ReplicationError.failed(
                "the target is a dstorage, which always gets tags: remove its option tags=omit")
        }
        let server = store == .minIO ? "MinIO" : response.headers["server"] ?? ""
        keys =
            store == .dstorage
            ? .exact : KeySpace(server: server, isDeclaredExact: connection.settings.hasExactKeys)
    }

    func check(source: BucketID, _ options: DestinationOptions) throws(ReplicationError) {
        guard identity != source.description else {
            throw .failed("the destination is the source bucket itself")
        }
        guard store == .dstorage, let name = options.storageClass else { return }
        guard StorageClass(rawValue: name) != nil else {
            throw .failed("the target is a dstorage, which has no storage class \(name.printable)")
        }
    }
}

extension ReplicationError {
    static func notVersioned(_ bucket: String) -> Self {
        .failed("the bucket \(bucket) at the target must have versioning enabled")
    }
}

extension TargetConnection {
    func setting(_ name: String, of bucket: String) async throws -> TargetResponse {
        try await send(
            TargetRequest(
                method: "GET", bucket: bucket, query: [(name, "")],
                idleLimit: ReplicationLimits.brief))
    }
}
