/// Decides a key's versions from what the drives of one erasure set have. Pure.
///
/// A version exists if a quorum has it. Otherwise it is the remnant of a deletion or a failed write
/// if a quorum lacks it, and unreadable if not.
struct VersionQuorum {
    typealias Copy = (drive: Drive, shard: StoredVersion.Shard)
    typealias Decided = (version: StoredVersion, copies: [Copy])

    private struct Write: Hashable {
        let id: StoredID
        let modified: Int
        let layout: StoredVersion.Layout?
    }

    private struct Tally {
        /// A drive that was down has missed changes to tags and locks.
        var variants: [(version: StoredVersion, count: Int)] = []
        var copies: [Copy] = []
        var witnesses = 0
    }

    private let quorum: Int
    private var positions: [Write: Int] = [:]
    private var tallies: [Tally] = []
    /// The drives whose lack of a version counts.
    private var witnesses = 0
    /// Why a drive is no witness.
    var fault: VolumeFault?

    init(quorum: Int) { self.quorum = quorum }

    mutating func add(_ versions: [StoredVersion], drive: Drive) {
        if !drive.isHealing { witnesses += 1 }
        for version in versions {
            let write = Write(id: version.id, modified: version.modified, layout: version.layout)
            let index = positions[write] ?? tallies.count
            if index == tallies.count {
                positions[write] = index
                tallies.append(Tally())
            }
            guard tallies[index].copies.last?.drive.path != drive.path else { continue }
            tallies[index].copies.append((drive, version.shard))
            if !drive.isHealing { tallies[index].witnesses += 1 }
            let same = tallies[index].variants.firstIndex {
                $0.version.metadata == version.metadata
            }
            if let same {
                tallies[index].variants[same].count += 1
            } else {
                tallies[index].variants.append((version, 1))
            }
        }
    }

    /// - Throws: If so few drives were read that a version could have been missed.
    func decide() throws -> [Decided] {
        guard witnesses >= quorum else { throw fault ?? VolumeFault("too few drives are readable") }
        return tallies.compactMap { tally in
            var version = tally.variants.max { $0.count < $1.count }?.version
            if tally.copies.count < quorum {
                guard witnesses - tally.witnesses < quorum else { return nil }
                version?.fault = VolumeFault(
                    "its metadata is intact on \(tally.copies.count) drives and needs \(quorum)")
            }
            return version.map { ($0, tally.copies) }
        }
    }

    /// The versions of all sets and pools, from the newest to the oldest.
    static func history(_ versions: [Decided]) -> [Decided] {
        var seen: Set<StoredID> = []
        return versions.sorted { $0.version.modified > $1.version.modified }.filter {
            seen.insert($0.version.id).inserted && ($0.version.fault != nil || !$0.version.isPurged)
        }
    }
}
