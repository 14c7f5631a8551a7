import Core
import ObjectStore
import S3

/// What a verification reads of a replica. It asks for tags and locks one by one, because a HEAD
/// leaves them out, without an error, if the key may not read them.
extension StoreBucket {
    struct LockSettings: Sendable {
        var isEnabled = false
        var hasDefault = false
    }

    func lockSettings() async throws -> LockSettings {
        let response = try await connection.setting("object-lock", of: name)
        if response.status == 404 || response.fault?.isUnsupported == true { return LockSettings() }
        let root = try response.checked(needing: "s3:GetBucketObjectLockConfiguration")
            .document("ObjectLockConfiguration")
        return LockSettings(
            isEnabled: root.text(of: "ObjectLockEnabled") == "Enabled",
            hasDefault: root.child("Rule")?.child("DefaultRetention")?.child("Mode") != nil)
    }

    /// Each tag as the bytes of its key and its value.
    func tags(of id: String, key: ObjectKey) async throws -> Set<[[UInt8]]> {
        let root = try await get(
            "tagging", of: id, key: key,
            needing: "s3:GetObjectVersionTagging and s3:GetObjectTagging")
        let tags: [XMLElement] = root?.child("TagSet")?.children ?? []
        return Set(
            tags.map { tag in ["Key", "Value"].map { Array((tag.text(of: $0) ?? "").utf8) } })
    }

    func isHeld(_ id: String, key: ObjectKey) async throws -> Bool {
        try await get("legal-hold", of: id, key: key, needing: "s3:GetObjectLegalHold")?
            .text(of: "Status") == "ON"
    }

    func retention(of id: String, key: ObjectKey) async throws -> Retention? {
        let root = try await get("retention", of: id, key: key, needing: "s3:GetObjectRetention")
        guard let mode = root?.text(of: "Mode").flatMap(RetentionMode.init(rawValue:)),
            let until = root?.text(of: "RetainUntilDate").flatMap(ISODate.parseWithMilliseconds)
        else { return nil }
        return Retention(mode: mode, until: until)
    }

    /// - Returns: Fewer bytes if the replica is shorter or gone.
    func read(_ range: Range<Int>, of id: String, key: ObjectKey) async throws -> [UInt8] {
        var request = request("GET", key, version: id)
        request.headers = [
            ("range", "bytes=\(range.lowerBound)-\(range.upperBound - 1)"),
            ("x-minio-source-proxy-request", "false"),
        ]
        let response = try await connection.send(request)
        if response.fault?.isMissingObject == true || response.status == 416 { return [] }
        return try response.checked(needing: "s3:GetObjectVersion, and kms:Decrypt for SSE-KMS")
            .body
    }

    /// - Returns: `nil` if the version has no such setting.
    private func get(_ setting: String, of id: String, key: ObjectKey, needing right: String)
        async throws -> XMLElement?
    {
        var request = request("GET", key, version: id)
        request.query.append((setting, ""))
        let response = try await connection.send(request)
        if let fault = response.fault, fault.outage == nil, fault.code.hasPrefix("NoSuch") {
            return nil
        }
        try response.checked(needing: right)
        guard let root = try? XMLReader.read(response.body) else {
            throw ReplicationError.failed("the target's \(setting) document cannot be read")
        }
        return root
    }
}
