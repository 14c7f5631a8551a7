import Core
import Messages
import ObjectStore
import S3
import S3Client

/// S3's operations on a versioned bucket of another store. A dstorage is only read by them.
struct StoreBucket: Sendable {
    /// The response to a HEAD.
    struct Entry: Sendable {
        let id: String
        let isMarker: Bool
        let headers: S3Headers
    }

    struct Listed: Sendable {
        let key: [UInt8]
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
        try await listing(prefix: key.description, limit: limit).children.compactMap { element in
            guard let text = element.text(of: "Key") else { return nil }
            // Stores differ in how they encode. Any other key with this prefix is longer.
            let spellings = [
                Array(text.utf8), PercentCoding.decode(text.utf8),
                PercentCoding.decode(text.utf8, plusIsSpace: true),
            ]
            return spellings.contains(key.bytes) ? Listed(element, key: key.bytes) : nil
        }
    }

    /// - Returns: The versions and delete markers, and the marker of the next page.
    func page(prefix: String, after marker: (key: String, version: String?)?, limit: Int)
        async throws -> (entries: [Listed], next: (key: String, version: String?)?)
    {
        var query: [(String, String)] = []
        if let marker {
            query.append(("key-marker", marker.key))
            if let version = marker.version { query.append(("version-id-marker", version)) }
        }
        let root = try await listing(prefix: prefix, limit: limit, query)
        let isEncoded = root.text(of: "EncodingType") == "url"
        let malformed = ReplicationError.failed("the target's listing is malformed")
        func name(_ text: String?) throws -> [UInt8] {
            guard let text = text?.utf8, !text.isEmpty,
                let name = isEncoded ? PercentCoding.decode(text, plusIsSpace: true) : Array(text)
            else { throw malformed }
            return name
        }
        var entries: [Listed] = []
        for element in root.children where ["Version", "DeleteMarker"].contains(element.name) {
            guard let entry = Listed(element, key: try name(element.text(of: "Key"))) else {
                throw malformed
            }
            entries.append(entry)
        }
        guard root.text(of: "IsTruncated") == "true" else { return (entries, nil) }
        let key = String(decoding: try name(root.text(of: "NextKeyMarker")), as: UTF8.self)
        let version = root.text(of: "NextVersionIdMarker").flatMap { $0.isEmpty ? nil : $0 }
        if let marker, marker.key.utf8.elementsEqual(key.utf8), marker.version == version {
            throw malformed
        }
        return (entries, (key, version))
    }

    /// Any key that begins with this one and a slash, except for that folder's own object.
    func firstKey(below key: ObjectKey) async throws -> [UInt8]? {
        guard key.bytes.last != UInt8(ascii: "/"), key.bytes.count < Limits.objectKeyBytesMax - 1
        else { return nil }
        let folder = key.description + "/"
        var marker: (key: String, version: String?)?
        for _ in 0..<ReplicationLimits.candidates {
            let (entries, next) = try await page(
                prefix: folder, after: marker, limit: marker == nil ? 2 : 1000)
            if let found = entries.first(where: { $0.key.count > folder.utf8.count }) {
                return found.key
            }
            guard let next else { return nil }
            marker = next
        }
        throw ReplicationError.refused("its folder object has too many versions at the target")
    }

    private func listing(prefix: String, limit: Int, _ more: [(String, String)] = []) async throws
        -> XMLElement
    {
        let query = [
            ("versions", ""), ("prefix", prefix), ("max-keys", "\(limit)"),
            ("encoding-type", "url"),
        ]
        return try await connection.send(
            TargetRequest(method: "GET", bucket: name, query: query + more)
        )
        .checkedForBucket(needing: "s3:ListBucketVersions").document("ListVersionsResult")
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

extension StoreBucket.Listed {
    fileprivate init?(_ element: XMLElement, key: [UInt8]) {
        guard let id = element.text(of: "VersionId") else { return nil }
        self.init(
            key: key, id: id, isMarker: element.name == "DeleteMarker",
            isLatest: element.text(of: "IsLatest") == "true",
            size: element.text(of: "Size").flatMap { UInt64($0) },
            etag: ETag.withoutQuotes(element.text(of: "ETag") ?? ""))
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
