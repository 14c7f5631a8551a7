import Core
import Migration
import MinIO

extension VolumeStore {
    /// MinIO's users, groups, policies and service accounts.
    ///
    /// - Returns: Also a sentence for each file that cannot be read, and for each user that is left
    ///   out because its rights depend on one.
    package func identities() async throws(SourceError) -> (archive: IAMArchive, problems: [String])
    {
        try await withSystem { [self] system in
            let format = Array("config/iam/format.json".utf8)
            let versions = try VolumeFault.catching { try system.history(of: format) }
            var files = IAMFiles(isEarlyLayout: (try? versions.get())?.isEmpty == true)
            var (count, size) = (0, 0)
            for kind in IAMFiles.Kind.allCases {
                try forEachKey(under: kind.folder, in: system) { path in
                    do {
                        guard let stored = try system.contents(of: path) else { return }
                        size += stored.count
                        files.add(kind, at: path, try plaintext(of: stored, path: path))
                    } catch let fault as VolumeFault {
                        files.addUnreadable(kind, at: path, reason: fault.description)
                    }
                    count += 1
                    guard count <= VolumeLimits.identityFiles, size <= VolumeLimits.identityBytes
                    else {
                        throw VolumeFault(
                            "MinIO's identities exceed \(VolumeLimits.identityFiles) files or "
                                + "\(VolumeLimits.identityBytes) bytes")
                    }
                }
            }
            return files.finish()
        }
    }

    private func forEachKey(
        under prefix: String, in bucket: OpenBucket, _ body: (String) throws -> Void
    ) throws {
        var request = SourceListRequest()
        (request.prefix, request.withVersions) = (Array(prefix.utf8), false)
        while true {
            let page = try BucketWalk.page(request, of: bucket, cache: folders)
            for entry in page.versions { try body(entry.key.text) }
            guard let continuation = page.continuation else { return }
            request.start = .continuing(continuation)
        }
    }
}
