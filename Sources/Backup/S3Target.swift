import Cloud
import NIOCore
import S3Base

/// Backups under a prefix of a bucket of S3, or of Google Cloud Storage, whose XML API is the same.
struct S3Target: BackupTarget {
    let location: BackupLocation
    let bucket: String
    let prefix: String
    let client: TargetClient

    func key(of name: String) -> String {
        [prefix, name].filter { !$0.isEmpty }.joined(separator: "/")
    }

    private func path(of name: String) -> String {
        "/\(bucket)/" + PercentCoding.encoded(key(of: name), keepsSlash: true)
    }

    func list(_ directory: String) async throws -> TargetListing {
        let start = key(of: directory).isEmpty ? "" : key(of: directory) + "/"
        let query = "/\(bucket)?list-type=2&delimiter=%2F&prefix=\(PercentCoding.encoded(start))"
        func name(_ key: String?) -> String {
            String(decoding: (key ?? "").utf8.dropFirst(start.utf8.count), as: UTF8.self)
        }
        var listing = TargetListing()
        var continuation = ""
        for _ in 0..<BackupLimits.entriesMax / 1000 {
            let page = try client.document(of: try await client.send("GET", query + continuation))
            for child in page.children {
                if child.name == "Contents" {
                    listing.files[name(child.text(of: "Key"))] = Int(child.text(of: "Size") ?? "")
                } else if child.name == "CommonPrefixes" {
                    listing.directories.append(String(name(child.text(of: "Prefix")).dropLast()))
                }
            }
            guard page.text(of: "IsTruncated") == "true" else { return listing }
            guard let token = page.text(of: "NextContinuationToken") else {
                throw client.refusal("the service does not support ListObjectsV2")
            }
            continuation = "&continuation-token=\(PercentCoding.encoded(token))"
        }
        throw client.refusal("it has over \(BackupLimits.entriesMax) entries")
    }

    func read(_ name: String, _ range: Range<Int>) async throws -> [UInt8] {
        try await client.read(path(of: name), range)
    }

    func create(_ name: String, bytes: Int) async throws -> any TargetUpload {
        BufferedUpload(S3Upload(client: client, path: path(of: name)), fileBytes: bytes)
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
