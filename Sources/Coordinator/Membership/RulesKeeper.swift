import Catalogue
import ClusterView
import Core
import Logging
import Messages

/// Raises the version of the catalogue's rules in the groups that this node leads, as far as
/// ``RulesPlan`` lets it.
struct RulesKeeper: Sendable {
    let consensus: any Consensus
    let mirror: SystemMirror
    /// What this program knows.
    let rules: CatalogueRules
    let clocks: any Clocks
    let logger: Logger

    static let pause = Duration.seconds(1)

    /// Goes on until cancelled.
    func run() async throws {
        while !Task.isCancelled {
            try await clocks.sleep(for: Self.pause)
            for range in consensus.ranges where consensus.isLeader(range) { await step(range) }
        }
    }

    private func step(_ range: RangeID) async {
        guard consensus.rules(of: range) < rules.newest,
            let group = await consensus.state(of: range), group.isLeader
        else { return }
        let plan = RulesPlan(
            members: group.voters + group.learners.keys,
            coordinators: mirror.state.nodes(of: .coordinator))
        let version = min(plan.version, rules.newest)
        guard version > consensus.rules(of: range) else { return }
        if await raise(range, to: UInt32(version)) {
            logger.notice(
                "feature version raised: coordinators with older binaries can no longer join",
                metadata: ["range": "\(range)", "version": "\(version)"])
        }
    }

    /// - Returns: `false` where it is not known whether it was done: the next round sees.
    private func raise(_ range: RangeID, to version: UInt32) async -> Bool {
        if range == .system {
            let result = await SystemProposal.propose(consensus, clocks, logger) {
                $0.raiseRules.version = version
            }
            return result?.failure == ProtoCatalogueFailure.none
        }
        let result = await SystemProposal.propose(range, consensus, clocks, logger) {
            $0.raiseRules.version = version
        }
        return result?.failure == ProtoCatalogueFailure.none
    }
}

/// Decides how far the rules of one group may be raised. Pure.
struct RulesPlan {
    /// The group's voters and learners.
    var members: [NodeID]
    /// All coordinators of the catalogue.
    var coordinators: [ClusterState.Node]

    /// The newest version that everybody knows who applies the group's entries or may have to soon:
    /// its members, also those that are given up, and all coordinators that are not.
    var version: Int {
        let known = Dictionary(uniqueKeysWithValues: coordinators.map { ($0.id, $0.rules) })
        let living = coordinators.filter { $0.membership != .lost && $0.membership != .left }
        let versions = members.map { known[$0] ?? 1 } + living.map(\.rules)
        let version = Mutation.isOn(.rulesRaisedEarly) ? versions.max() : versions.min()
        return version ?? 1
    }
}
