import AdminAPI
import Core
import Placement

/// Decides whether a migration fits. Pure.
package struct ClusterCapacity {
    /// Bytes of catalogue file for each inline byte.
    private static let inlineFactor = 1.2

    private let disks: [LayoutNode]
    private let copies: Int
    /// The least of any coordinator.
    package var coordinatorFreeBytes: UInt64?
    package var quotaLeftBytes: UInt64?
    /// The objects in each data range.
    package var rangeObjects: [UInt64] = []
    package var largestRangeBytes: UInt64 = 0

    /// - Parameter disks: With the space that they can still fill as their capacity.
    package init(disks: [LayoutNode], copies: Int) {
        self.disks = disks
        self.copies = copies
    }

    package func space(
        for demand: MigrationDemand, largest: MigrationSpaceRequest.Bucket? = nil
    ) -> MigrationSpace {
        var space = MigrationSpace()
        space.replicationFactor = copies
        let displaced = addCoordinator(demand, to: &space)
        addStorage(demand, displaced: displaced, to: &space)
        addRanges(demand, largest: largest, to: &space)
        guard let left = quotaLeftBytes else { return space }
        let quota = MigrationSpace.Budget(neededBytes: demand.bytes, freeBytes: left)
        space.accountQuota = quota
        if demand.bytes > left {
            space.shortages.append(
                "The account's quota is too low: \(quota.text). Raise it with `dstnode account limit`."
            )
        }
        return space
    }

    /// - Returns: Inline bytes that go to storage nodes once a coordinator is low on space.
    private func addCoordinator(_ demand: MigrationDemand, to space: inout MigrationSpace) -> Double
    {
        guard let free = coordinatorFreeBytes.map({ Double($0) }) else { return 0 }
        // A coordinator derives its reserve from the size of its disk, which it does not report.
        let reserve = min(max(free / 16, Double(65 << 20)), Double(1 << 30))
        let (metadata, inline) = (Double(demand.metadataBytes), Double(demand.inlineBytes))
        // The share of the objects that arrive while inline storage is still on.
        let share = min(
            1, max(0, free - 2 * reserve) / max(1, metadata + inline * Self.inlineFactor))
        let budget = MigrationSpace.Budget(
            needed: metadata + share * inline * Self.inlineFactor, free: free - reserve)
        space.coordinator = budget
        if budget.neededBytes > budget.freeBytes {
            space.shortages.append(
                "A coordinator has too little space: \(budget.text). Enlarge the coordinators' "
                    + "disks, or lower INLINE_LIMIT.")
        }
        return (1 - share) * inline
    }

    /// A bucket lives in one range, and new buckets go to the emptiest.
    private func addRanges(
        _ demand: MigrationDemand, largest: MigrationSpaceRequest.Bucket?,
        to space: inout MigrationSpace
    ) {
        let (versions, new) = (Double(largest?.versions ?? 0), Double(demand.objects))
        let count = Double(max(1, rangeObjects.count))
        let mean: Double = (rangeObjects.reduce(0) { $0 + Double($1) } + new) / count
        let fullest: Double = max(
            versions, mean, Double(rangeObjects.min() ?? 0) + min(versions, new))
        let supported: UInt64 = Limits.supportedRangeObjects
        var warnings: [String] = []
        if let largest, largest.versions > supported {
            space.shortages.append(
                "Bucket \(largest.name) has \(largest.versions) versions, and \(supported) are supported. "
                    + "Delete some, or spread them over several buckets.")
        } else if fullest >= 0.8 * Double(supported) {
            warnings.append(
                "A range of the catalogue will have about \(UInt64(min(fullest, 0x1p62))) objects, and "
                    + "\(supported) are supported. A new cluster can have more METADATA_RANGES, but a bucket stays in one."
            )
        }
        if let budget = space.coordinator, budget.neededBytes <= budget.freeBytes {
            let share: Double = min(1, max(versions / max(1, new), 1 / count))
            let copy = MigrationSpace.Budget(
                needed: max(Double(largestRangeBytes), share * Double(budget.neededBytes)),
                free: Double(budget.freeBytes - budget.neededBytes))
            if copy.neededBytes > copy.freeBytes {
                warnings.append(
                    "A coordinator will have no space for a copy of the largest range, which backups and new "
                        + "coordinators need: \(copy.text). Enlarge the coordinators' disks.")
            }
        }
        space.warnings = warnings.isEmpty ? nil : warnings
    }

    private func addStorage(
        _ demand: MigrationDemand, displaced: Double, to space: inout MigrationSpace
    ) {
        let usable = UsableSpace(disks)
        var replicated = Double(demand.replicatedBytes) + displaced
        // Each pool takes its share of what it could hold alone.
        var (raw, share) = (0.0, 0.0)
        for (name, bytes) in demand.codedBytes.sorted(by: { $0.key < $1.key }) {
            // Writes fall back to copies, so those count where more of them fit.
            guard let profile = ErasureProfile(name), case let limit = usable.bytes(of: profile),
                limit >= max(1, min(bytes, usable.bytes(copies: copies)))
            else {
                replicated += Double(bytes)
                continue
            }
            space.erasureProfiles.append(name)
            raw += Double(bytes) * Double(profile.width) / Double(profile.dataCount)
            share += Double(bytes) / Double(limit)
        }
        raw += replicated * Double(copies)
        if replicated > 0 { share += replicated / Double(usable.bytes(copies: copies)) }
        let free = disks.reduce(0) { $0 + Double($1.capacityBytes) }
        space.storage = MigrationSpace.Budget(needed: raw, free: free)
        guard share > 1 else { return }
        let spread = raw <= free ? ", but not on enough different nodes" : ""
        space.shortages.append(
            "The storage nodes have too little space: \(space.storage.text)\(spread). Add nodes or "
                + "larger disks, or name fewer buckets with --bucket.")
    }
}

extension MigrationSpace.Budget {
    fileprivate init(needed: Double, free: Double) {
        let bytes = [needed, free].map { UInt64(min(max(0, $0), 0x1p62)) }
        self.init(neededBytes: bytes[0], freeBytes: bytes[1])
    }

    fileprivate var text: String {
        let sizes = [neededBytes, freeBytes].map { ByteSize.format(Int(clamping: $0)) }
        return "\(sizes[0]) needed, \(sizes[1]) free"
    }
}
