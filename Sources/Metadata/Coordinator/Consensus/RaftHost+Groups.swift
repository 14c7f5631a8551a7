import Catalogue
import Core
import Foundation
import Raft

extension RaftHost.Configuration {
    /// The Raft groups of a cluster with their stores, under `directory`: the system range, and the
    /// ranges of the object index.
    ///
    /// - Parameters:
    ///   - directory: Exists; the stores' own directory is made in it.
    ///   - seed: Of election time-outs.
    ///   - rules: What the program knows: another's, in simulations.
    ///   - budget: `nil`: that of a large disk.
    ///   - isAllInOne: The other roles share the disk and the process.
    /// - Throws: Where the directory can't be made.
    package init(
        me: NodeID, directory: String, proposal: FormationProposal, seed: UInt64,
        rules: CatalogueRules = .current, budget: CatalogueBudget? = nil, isAllInOne: Bool = false
    ) throws {
        let budget = budget ?? CatalogueBudget(diskBytes: nil)
        let space: FileSpace =
            budget.isReduced || isAllInOne
            ? .returned(writeAheadBytesMax: budget.writeAheadBytesMax) : .kept
        let path = directory + "/catalogue"
        try FileManager.default.createDirectory(
            atPath: path, withIntermediateDirectories: true)
        // Who is no founder waits until the leaders make it a member.
        let first =
            proposal.includes(me) ? Membership(voters: proposal.members.map(\.node)) : nil
        let numbers = 1...UInt32(max(1, proposal.settings.rangeCount))
        let groups = ([.system] + numbers.map(RangeID.init(rawValue:))).map { range in
            let open: @Sendable (StoreOpening) throws -> SQLiteStore = {
                try SQLiteStore.open(
                    range, at: path + "/\(range).sqlite", rules: rules, space: space, opening: $0)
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
    }
}
