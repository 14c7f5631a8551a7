import HTTPServer
import Core
import HTTPTypes
import Logging
import Messages
import ObjectStore
import S3

/// A bucket's versioning state. The catalogue reads it at each commit, so no gateway caches it.
extension S3Handler {
    func getBucketVersioning(_ request: S3Request) async throws -> Reply {
        // MinIO checks a new remote target with this request. Its writes would all be refused.
        guard request.headers["user-agent"]?.contains("minio-replication-target/") != true else {
            logger.warning("MinIO cannot replicate to this cluster: use `dstnode migrate start`")
            throw S3Error.notImplemented("replication from MinIO")
        }
        let bucket = try request.bucketAccess()
        let settings = try await request.objects.settings(of: bucket.info)
        let status: VersioningConfiguration.Status? =
            switch settings.versioning {
            case .unversioned: nil
            case .enabled: .enabled
            case .suspended: .suspended
            }
        let versioning = VersioningConfiguration(
            status: status, namesMFADelete: bucket.content(of: .mfaDelete) != nil)
        return try announcingReplicas(.xml(200, versioning.document), request)
    }

    func putBucketVersioning(_ request: S3Request) async throws -> Reply {
        let wanted = try VersioningConfiguration(
            document: try await settings(of: request, bytesMax: VersioningConfiguration.bytesMax),
            isLenient: configuration.isLenient)
        try await request.grant.checkBeforeCommit()
        let bucket = try request.bucketAccess()
        try await request.objects.setVersioning(enabled: wanted.status == .enabled, of: bucket.info)
        // As in S3, MfaDelete is reported once a request has set it.
        if wanted.namesMFADelete, bucket.content(of: .mfaDelete) == nil {
            try await changeDocuments(request) { _ in .put(.mfaDelete, Array("Disabled".utf8)) }
        }
        return Reply(200)
    }
}

extension ObjectStoreError {
    /// If the error is about a delete marker, adds the headers that identify the marker.
    func describeMarker(in fields: inout HTTPFields) {
        guard case .deleteMarker(let version, let modified, let isNamed) = self else { return }
        fields[.deleteMarker] = "true"
        fields[.versionID] = version.description
        guard isNamed else { return }
        fields[.lastModified] = HTTPDate.format(modified)
        fields[.allow] = "DELETE"
    }
}
