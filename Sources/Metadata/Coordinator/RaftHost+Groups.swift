import Catalogue
import Core
import Foundation
import Raft

extension RaftHost.Configuration {
    /// The production configuration: one Raft group with a SQLite store for the system range, and
    /// one for each data range.
    ///
    /// - Parameters:
    ///   - directory: Must exist. The stores go in its subdirectory `catalogue/`.
    ///   - proposal: The coordinators (*founders*) and settings with which the cluster was formed.
    ///   - seed: Randomizes the election timeouts.
    ///   - supportedVersions: The feature versions that this binary supports. Simulations pass
    ///     those of other releases.
    ///   - budget: Size limits to suit the disk; `nil` assumes a large one.
    ///   - isAllInOne: Whether the other roles share the disk and the process.
    /// - Throws: If the subdirectory cannot be created.
    package init(
        me: NodeID, directory: String, proposal: FormationProposal, seed: UInt64,
        supportedVersions: SupportedFeatureVersions = .current, budget: CatalogueBudget? = nil,
        isAllInOne: Bool = false
    ) throws {
        let isMeasured = budget != nil
        let budget = budget ?? CatalogueBudget(diskBytes: nil)
        let space: FileSpace =
            budget.isReduced || isAllInOne
            ? .returned(writeAheadBytesMax: budget.writeAheadBytesMax) : .kept
        let path = directory + "/catalogue"
        try FileManager.default.createDirectory(
            atPath: path, withIntermediateDirectories: true)
        // A node that is not a founder has no membership until the leaders add it.
        let first =
            proposal.includes(me) ? Membership(voters: proposal.members.map(\.node)) : nil
        let numbers = 1...UInt32(max(1, proposal.settings.rangeCount))
        let groups = ([.system] + numbers.map(RangeID.init(rawValue:))).map { range in
            let open: @Sendable (StoreOpening) throws -> SQLiteStore = {
                try SQLiteStore.open(
                    range, at: path + "/\(range).sqlite", supportedVersions: supportedVersions,
                    space: space, opening: $0)
            }
            var group = Group(range: range, firstMembership: first) { try open(.checked) }
            group.reopen = open
            return group
        }
        self.init(me: me, directory: directory, groups: groups, seed: seed)
        segmentBytes = budget.segmentBytes
        checkpoints = budget.checkpoints
        hasSmallReserve = budget.isReduced
        slowsDownAlone = isAllInOne
        if isMeasured { diskBytes = { RaftHost.diskBytes(at: directory) } }
    }
}
