import Core

/// The model of one key in a bucket that is being migrated. Versions are listed newest first.
struct MigratedKey {
    struct Version: CustomStringConvertible {
        /// `nil` until the response to its write has named it.
        var id: VersionID?
        /// `nil` for a delete marker.
        let content: SoleContent.Piece?
        let partSizes: [Int]
        let etag: String
        /// Known only for the source's versions.
        var modifiedMs: Int64?

        init(_ content: SoleContent.Piece?, partSizes: [Int] = []) {
            (self.content, self.partSizes) = (content, partSizes)
            guard var bytes = content?.bytes[...] else {
                etag = ""
                return
            }
            var digests: [UInt8] = []
            for size in partSizes {
                digests += Digest.of(bytes.prefix(size), .md5)
                bytes = bytes.dropFirst(size)
            }
            etag =
                partSizes.isEmpty
                ? Hex.encode(Digest.of(bytes, .md5))
                : Hex.encode(Digest.of(digests, .md5)) + "-\(partSizes.count)"
        }

        var description: String { "\(id?.description ?? "?"):\(etag)" }
    }

    let name: String
    var source: [Version] = []
    /// The source no longer serves its versions. Clients must not notice.
    var isReclaimed = false
    var local: [Version] = []
    var overridden: Set<VersionID?> = []
    /// The source's versions that a delete here has made current. They stay if it deletes them.
    var uncovered: [Version] = []
    /// What clients see if a request of unknown outcome takes effect. The key then gets no changes.
    var alternative: [Version]?

    var visible: [Version] {
        let imported = source.filter { !overridden.contains($0.id) } + uncovered
        return local + imported.sorted { ($0.modifiedMs ?? 0) > ($1.modifiedMs ?? 0) }
    }
    var possibilities: [[Version]] { [visible] + (alternative.map { [$0] } ?? []) }

    mutating func deleteLocally(_ id: VersionID?) {
        let wasCurrent = visible.first?.id == id
        local.removeAll { $0.id == id }
        uncovered.removeAll { $0.id == id }
        overridden.insert(id)
        guard wasCurrent, local.isEmpty, let next = visible.first, next.content != nil,
            overridden.insert(next.id).inserted
        else { return }
        uncovered.append(next)
    }
}
