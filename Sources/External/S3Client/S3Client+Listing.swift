import S3Base

extension S3Client {
    package enum ListEntry: Equatable, Sendable {
        case object(key: String, bytes: Int?)
        case commonPrefix(String)
    }

    /// ListObjectsV2 with the delimiter `/`.
    package func list(
        bucket: String, prefix: String, entriesMax: Int, visit: (ListEntry) async throws -> Void
    ) async throws {
        let query = "/\(bucket)?list-type=2&delimiter=%2F&prefix=\(PercentCoding.encoded(prefix))"
        try await forEachPage(of: query, entriesMax: entriesMax) { page in
            for child in page.children {
                if child.name == "Contents" {
                    let bytes = Int(child.text(of: "Size") ?? "")
                    try await visit(.object(key: child.text(of: "Key") ?? "", bytes: bytes))
                } else if child.name == "CommonPrefixes" {
                    try await visit(.commonPrefix(child.text(of: "Prefix") ?? ""))
                }
            }
            guard page.text(of: "IsTruncated") == "true" else { return nil }
            guard let token = page.text(of: "NextContinuationToken") else {
                throw failure(.unusable("the service does not support ListObjectsV2"))
            }
            return "&continuation-token=\(PercentCoding.encoded(token))"
        }
    }

    /// Follows any listing, holding one page in memory.
    ///
    /// - Parameters:
    ///   - entriesMax: Every page counts as full, so that empty pages end too.
    ///   - visit: Returns what to append to `query` for the next page; `nil` after the last.
    package func forEachPage(
        of query: String, entriesMax: Int, visit: (XMLElement) async throws -> String?
    ) async throws {
        var continuation = ""
        for _ in stride(from: 0, to: entriesMax, by: S3Limits.pageMax) {
            let page = try document(of: try await send("GET", query + continuation))
            guard let next = try await visit(page) else { return }
            continuation = next
        }
        throw failure(.unusable("it has over \(entriesMax) entries"))
    }
}
