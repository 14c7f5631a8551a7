import AdminAPI

/// What `dstnode fsck` prints. Pure.
struct FsckResult: Encodable, Equatable {
    static let missingKeyNamesMax = 1_000

    var isClean = true
    var objects: UInt64 = 0
    var chunks: UInt64 = 0
    var presentCopies: UInt64 = 0
    var missingCopies: UInt64 = 0
    var corruptCopies: UInt64 = 0
    var unknownCopies: UInt64 = 0
    var inFlightCopies: UInt64 = 0
    var unverifiedChunks: UInt64 = 0
    var unlistedChunks: UInt64 = 0
    var nodes: [String: FsckProgress.Copies] = [:]
    var repairedCopies: UInt64 = 0
    var repairsLeft: UInt64 = 0
    /// Catalogue replicas that differ, or were not compared.
    var catalogue: [String] = []
    var uncomparedRanges = 0
    /// Only of a deep check.
    var decryptedBytes: UInt64?
    var customerKeyBytes: UInt64?
    var missingKeyCount = 0
    var missingKey: [DamagedObject] = []
    var damagedObjects: [DamagedObject] = []

    /// - Parameters:
    ///   - start: The range before the census was requested.
    ///   - range: The range with the completed census.
    mutating func add(_ range: FsckProgress.Range, since start: FsckProgress.Range) {
        guard let census = range.last else { return }
        objects += census.objects
        chunks += census.chunks
        presentCopies += census.presentCopies
        inFlightCopies += census.inFlightCopies
        unverifiedChunks += census.unverifiedChunks
        unlistedChunks += census.unlistedChunks
        var missing: UInt64 = 0
        for (name, copies) in census.nodes {
            nodes[name, default: .init()].missing += copies.missing
            nodes[name, default: .init()].unknown += copies.unknown
            missing += copies.missing
            unknownCopies += copies.unknown
        }
        // An interrupted or earlier census may have had its findings repaired in the meantime.
        missingCopies += max(missing, Self.queued(range, since: start))
    }

    mutating func add(_ page: DeepCheckPage) {
        decryptedBytes = (decryptedBytes ?? 0) + page.bytes
        customerKeyBytes = (customerKeyBytes ?? 0) + page.customerKeyBytes
        corruptCopies += page.corruptCopies
        unlistedChunks += page.unlistedChunks
        missingKeyCount += page.missingKey.count
        missingKey += page.missingKey.prefix(Self.missingKeyNamesMax - missingKey.count)
    }

    mutating func finish(_ end: FsckProgress, since start: FsckProgress) {
        for (name, range) in end.ranges {
            let before = start.ranges[name] ?? .init()
            let all = before.repairsLeft + Self.queued(range, since: before)
            repairedCopies += all - min(all, range.repairsLeft)
            repairsLeft += range.repairsLeft
        }
        catalogue += (end.damage ?? [:]).values.sorted().map {
            $0 + "; until then, fsck reads and names no objects"
        }
        for (name, comparison) in end.comparisons.sorted(by: { $0.key < $1.key })
        where end.damage?[name] == nil {
            if comparison.request < start.request { uncomparedRanges += 1 }
            if comparison.isUndecided {
                catalogue.append(
                    "the replicas of \(name) differ without a majority; see `dstnode status`")
                continue
            }
            catalogue += comparison.differing.map {
                "the replica of \(name) on \($0) differs and is being rebuilt"
            }
            catalogue += (comparison.request < start.request ? [] : comparison.rebuilt).map {
                "the replica of \(name) on \($0) differed and was rebuilt"
            }
            catalogue += (comparison.request < start.request ? [] : comparison.unknown ?? []).map {
                "the replica of \(name) on \($0) was not compared: it is down or behind"
            }
        }
        let counts = [
            missingCopies, corruptCopies, unknownCopies, unverifiedChunks, unlistedChunks,
            repairsLeft,
        ]
        isClean =
            counts.allSatisfy { $0 == 0 } && catalogue.isEmpty && missingKeyCount == 0
            && damagedObjects.isEmpty && uncomparedRanges == 0
    }

    private static func queued(_ range: FsckProgress.Range, since start: FsckProgress.Range)
        -> UInt64
    {
        range.repairsQueued - min(range.repairsQueued, start.repairsQueued)
    }
}
