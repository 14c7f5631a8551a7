import S3Base
import S3Client

/// Backups as block blobs under a prefix of a container (Azure Blob Storage REST API).
struct AzureTarget: BackupTarget {
    let location: BackupLocation
    let container: String
    let prefix: String
    let client: S3Client

    private func key(of name: String) -> String {
        [prefix, name].filter { !$0.isEmpty }.joined(separator: "/")
    }

    private func path(of name: String) -> String {
        S3Client.path(bucket: container, key: key(of: name))
    }

    func list(_ directory: String) async throws -> TargetListing {
        let start = key(of: directory).isEmpty ? "" : key(of: directory) + "/"
        var query = "/\(container)?restype=container&comp=list&delimiter=%2F"
        query += "&maxresults=\(S3Limits.pageMax)"
        if !start.isEmpty { query += "&prefix=\(PercentCoding.encoded(start))" }
        var listing = TargetListing()
        try await client.forEachPage(of: query, entriesMax: BackupLimits.entriesMax) { page in
            guard page.name == "EnumerationResults" else {
                throw client.failure(.unusable("the response is not a list of blobs"))
            }
            for entry in page.child("Blobs")?.children ?? [] {
                let key = entry.text(of: "Name") ?? ""
                let name = String(decoding: key.utf8.dropFirst(start.utf8.count), as: UTF8.self)
                if entry.name == "Blob" {
                    let size = entry.child("Properties")?.text(of: "Content-Length")
                    listing.files[name] = Int(size ?? "")
                } else if entry.name == "BlobPrefix" {
                    listing.directories.append(String(name.dropLast()))
                }
            }
            guard let next = page.text(of: "NextMarker"), !next.isEmpty else { return nil }
            return "&marker=\(PercentCoding.encoded(next))"
        }
        return listing
    }

    func read(_ name: String, _ range: Range<Int>) async throws -> [UInt8] {
        try await client.read(path(of: name), range)
    }

    func create(_ name: String, bytes: Int) async throws -> any TargetUpload {
        BufferedUpload(BlockUpload(client: client, path: path(of: name)), fileBytes: bytes)
    }

    func write(_ name: String, _ bytes: [UInt8]) async throws {
        try await BlockUpload(client: client, path: path(of: name)).finish(with: bytes)
    }

    func remove(_ name: String) async throws {
        _ = try await client.send("DELETE", path(of: name), tolerating: ["BlobNotFound"])
    }

    /// Only an account with a hierarchical namespace has directories.
    func removeDirectory(_ name: String) async throws {
        _ = try await client.send(
            "DELETE", path(of: name), tolerating: ["BlobNotFound", "DirectoryIsNotEmpty"])
    }
}

/// Writes one blob by Put Block and Put Block List, or by Put Blob if it has one part.
private actor BlockUpload: PartWriter {
    private let client: S3Client
    private let path: String
    private var blockIDs: [String] = []

    init(client: S3Client, path: String) {
        self.client = client
        self.path = path
    }

    func send(_ part: [UInt8]) async throws {
        // All IDs of a blob must have the same length.
        let id = Base64.encode(Array("\(100_000 + blockIDs.count)".utf8))
        _ = try await client.send(
            "PUT", "\(path)?comp=block&blockid=\(PercentCoding.encoded(id))", body: part)
        blockIDs.append(id)
    }

    func finish(with part: [UInt8]) async throws {
        guard !blockIDs.isEmpty else {
            _ = try await client.send(
                "PUT", path, headers: [("x-ms-blob-type", "BlockBlob")], body: part)
            return
        }
        try await send(part)
        // Latest also finds committed blocks, so a retry succeeds.
        let blocks = blockIDs.map { "<Latest>\($0)</Latest>" }.joined()
        let document = #"<?xml version="1.0" encoding="utf-8"?><BlockList>\#(blocks)</BlockList>"#
        _ = try await client.send("PUT", "\(path)?comp=blocklist", body: Array(document.utf8))
    }

    /// There is no call to abort: Azure discards uncommitted blocks after a week.
    func abort() {}
}
