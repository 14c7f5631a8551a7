import Core
import Messages
import ObjectStore
import S3
import S3Client

/// S3's operations on a versioned bucket of a store that is not a dstorage.
struct StoreBucket: Sendable {
    /// The response to a HEAD.
    struct Entry: Sendable {
        let id: String
        let isMarker: Bool
        let headers: S3Headers
    }

    struct Listed: Sendable {
        let id: String
        let isMarker: Bool
        let isLatest: Bool
        let size: UInt64?
        let etag: String
    }

    let connection: TargetConnection
    let name: String

    func request(_ method: String, _ key: ObjectKey, version: String? = nil) -> TargetRequest {
        TargetRequest(
            method: method, bucket: name, key: key, query: version.map { [("versionId", $0)] } ?? []
        )
    }

    /// - Parameter id: `nil`: the current version, unless that is a delete marker.
    func find(_ id: String?, of key: ObjectKey) async throws -> Entry? {
        var request = request("HEAD", key, version: id)
        // Otherwise a MinIO responds for the sites that it replicates to.
        request.headers = [("x-minio-source-proxy-request", "false")]
        let response = try await connection.send(request)
        if let fault = response.fault, fault.outage == nil {
            if let id, fault.isDeleteMarker || fault.status == 405 {
                return Entry(id: id, isMarker: true, headers: response.headers)
            }
            // 400: the store cannot have such a key or id.
            if [400, 404].contains(fault.status) { return nil }
        }
        try response.checkedForBucket(
            needing: "s3:GetObject, s3:GetObjectVersion and s3:ListBucket")
        return Entry(
            id: id ?? response.headers["x-amz-version-id"] ?? "null", isMarker: false,
            headers: response.headers)
    }

    /// The key's newest versions and delete markers, each kind newest first.
    func list(_ key: ObjectKey, limit: Int) async throws -> [Listed] {
        let query = [
            ("versions", ""), ("prefix", key.description), ("max-keys", "\(limit)"),
            ("encoding-type", "url"),
        ]
        let root = try await connection.send(
            TargetRequest(method: "GET", bucket: name, query: query)
        )
        .checkedForBucket(needing: "s3:ListBucketVersions").document("ListVersionsResult")
        return root.children.compactMap { element in
            guard let text = element.text(of: "Key"), let id = element.text(of: "VersionId") else {
                return nil
            }
            // Stores differ in how they encode. Any other key with this prefix is longer.
            let spellings = [
                Array(text.utf8), PercentCoding.decode(text.utf8),
                PercentCoding.decode(text.utf8, plusIsSpace: true),
            ]
            guard spellings.contains(key.bytes) else { return nil }
            return Listed(
                id: id, isMarker: element.name == "DeleteMarker",
                isLatest: element.text(of: "IsLatest") == "true",
                size: element.text(of: "Size").flatMap { UInt64($0) },
                etag: ETag.withoutQuotes(element.text(of: "ETag") ?? ""))
        }
    }

    /// Never bypasses a lock.
    func delete(_ id: String, of key: ObjectKey) async throws {
        let response = try await connection.send(request("DELETE", key, version: id))
        if let fault = response.fault, fault.isMissingObject || fault.isInvalidName { return }
        try response.checked(needing: "s3:DeleteObjectVersion, and the version must not be locked")
    }

    /// The id of the version or delete marker that a request has created.
    func createdID(in response: TargetResponse, key: ObjectKey) throws(ReplicationError) -> String {
        let id = response.headers["x-amz-version-id"] ?? "null"
        // Some stores keep no versions of a key that names a directory.
        guard id != "null" || key.bytes.last == UInt8(ascii: "/") else { throw .notVersioned(name) }
        guard (1...ChangeLogLimits.remoteVersionBytesMax).contains(id.utf8.count) else {
            throw .refused("the target responded with an invalid version id")
        }
        return id
    }
}

extension TargetResponse {
    /// For the requests that every change needs: a denial is taken to affect the whole bucket.
    @discardableResult
    func checkedForBucket(needing right: String) throws(ReplicationError) -> Self {
        do {
            return try checked(needing: right)
        } catch {
            throw status == 403 ? .failed(error.reason) : error
        }
    }
}
