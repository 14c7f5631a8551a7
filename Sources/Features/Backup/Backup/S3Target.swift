import S3Client

/// Backups under a prefix of a bucket of S3, or of Google Cloud Storage, whose XML API is the same.
struct S3Target: BackupTarget {
    let location: BackupLocation
    let bucket: String
    let prefix: String
    let client: S3Client

    func key(of name: String) -> String {
        [prefix, name].filter { !$0.isEmpty }.joined(separator: "/")
    }

    private func path(of name: String) -> String {
        S3Client.path(bucket: bucket, key: key(of: name))
    }

    func list(_ directory: String) async throws -> TargetListing {
        let start = key(of: directory).isEmpty ? "" : key(of: directory) + "/"
        func name(_ key: String) -> String {
            String(decoding: key.utf8.dropFirst(start.utf8.count), as: UTF8.self)
        }
        var listing = TargetListing()
        try await client.list(bucket: bucket, prefix: start, entriesMax: BackupLimits.entriesMax) {
            switch $0 {
            case .object(let key, let bytes): listing.files[name(key)] = bytes
            case .commonPrefix(let key): listing.directories.append(String(name(key).dropLast()))
            }
        }
        return listing
    }

    func read(_ name: String, _ range: Range<Int>) async throws -> [UInt8] {
        try await client.read(path(of: name), range)
    }

    func create(_ name: String, bytes: Int) async throws -> any TargetUpload {
        client.upload(path(of: name), bytes: bytes)
    }

    func write(_ name: String, _ bytes: [UInt8]) async throws {
        _ = try await client.send("PUT", path(of: name), body: bytes)
    }

    func remove(_ name: String) async throws {
        _ = try await client.send("DELETE", path(of: name), tolerating: ["NoSuchKey"])
    }

    /// A prefix exists only as long as its objects do.
    func removeDirectory(_ name: String) async throws {}
}
