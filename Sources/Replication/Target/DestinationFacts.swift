import Core
import S3
import S3Client

/// What a versioned bucket at a target has revealed about itself.
struct DestinationFacts: Sendable {
    enum Store {
        case dstorage, minIO, other
    }

    let store: Store
    /// Only a dstorage reports it.
    private let identity: String?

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
        guard try response.document("VersioningConfiguration").text(of: "Status") == "Enabled"
        else {
            throw ReplicationError.notVersioned(bucket)
        }
        identity = response.headers[ReplicaProtocol.bucketHeader]
        switch (response.headers[ReplicaProtocol.versionHeader], connection.settings.dialect) {
        case ("0", _):
            throw ReplicationError.failed("the target is a dstorage whose upgrade has not finished")
        // Whatever the option says: it would send ordinary writes back to this site.
        case (.some, _): store = .dstorage
        case (nil, .minio): store = .minIO
        case (nil, .s3): store = .other
        case (nil, .auto):
            store = response.headers["server"]?.hasPrefix("MinIO") == true ? .minIO : .other
        }
    }

    func check(source: BucketID, _ options: DestinationOptions) throws(ReplicationError) {
        guard identity != source.description else {
            throw .failed("the destination is the source bucket itself")
        }
        guard store != .dstorage || options.storageClass == nil else {
            throw .failed("the target is a dstorage, whose only storage class is STANDARD")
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
