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
        var groups = [
            Group(range: .system, firstMembership: first, path: path + "/system.sqlite") {
                try SystemStore.open(path: path + "/system.sqlite", rules: rules)
            }
        ]
        for number in 1...max(1, proposal.settings.rangeCount) {
            let range = RangeID(rawValue: UInt32(number))
            let file = path + "/\(range).sqlite"
            groups.append(
                Group(range: range, firstMembership: first, path: file) {
                    try RangeStore.open(path: file, range: range, rules: rules, space: space)
                })
        }
        self.init(me: me, directory: directory, groups: groups, seed: seed)
        segmentBytes = budget.segmentBytes
        checkpoints = budget.checkpoints
        hasSmallReserve = budget.isReduced
        slowsDownAlone = isAllInOne
    }
}
