import Core
import Foundation
import Messages
import NIOCore
import Wire

/// Resets a coordinator's data directory so that the node joins its cluster as a new member. A
/// coordinator whose Raft log is damaged or lost may have forgotten votes, so it must not keep its
/// identity (Raft thesis §3.8).
package struct Rejoin: Sendable {
    /// The folder that keeps the files of the previous identity.
    package static let folder: String = "damaged"
    private static let replaced: [String] = [
        "raft-log", "catalogue", "comparison", "catalogue-mark",
    ]
    private static let timeout: TimeAmount = .seconds(2)

    private let directory: DataDirectory

    package init(_ directory: DataDirectory) { self.directory = directory }

    /// Whether rejoining under a new identity, with data from the other coordinators, fixes
    /// `error`.
    package static func resolves(_ error: any Error) -> Bool {
        switch error as? RaftHostError {
        case .logLost, .logRolledBack, .damaged, .log(.corrupt): true
        default: false
        }
    }

    /// The directory's incarnation, a number that each restore or recovery raises; `nil` if it has
    /// no readable formation record. Blocks.
    package static func incarnation(at path: String) -> UInt64? {
        (try? FormationStore(directory: path).load())?.proposal.map { $0.incarnation ?? 0 }
    }

    /// Looks for another coordinator of this cluster whose ranges all have a leader.
    ///
    /// - Returns: The cluster's formation record from that coordinator; `nil` if there is none.
    package func findQuorum(at addresses: [String], by pool: WirePool) async -> FormationProposal? {
        let me: NodeIdentity = directory.identity
        let deadline: NIODeadline = pool.now + Self.timeout
        let incarnation: UInt64 = Self.incarnation(at: directory.path) ?? 0
        // Errors are ignored: a coordinator that does not respond is no evidence of a quorum.
        return await withTaskGroup(of: ProtoProbeReply?.self) { group in
            for node in pool.localCoordinators {
                group.addTask {
                    try? await pool.call(
                        .formationProbe, to: node, ProtoProbeRequest(), deadline: deadline,
                        as: ProtoProbeReply.self)
                }
            }
            for address in addresses {
                group.addTask {
                    try? await pool.call(
                        .formationProbe, address: address, ProtoProbeRequest(), deadline: deadline,
                        as: ProtoProbeReply.self
                    ).reply
                }
            }
            defer { group.cancelAll() }
            for await case let reply? in group
            where reply.hasQuorum_p && reply.proposal.cluster == me.cluster?.data
                && reply.proposal.incarnation >= incarnation
            {
                return FormationProposal(reply.proposal)
            }
            return nil
        }
    }

    /// Sets the old files aside and creates a new node id. Until the last step,
    /// `GroupsStartedMarker` makes the directory count as one whose log was lost, so the reset is
    /// repeated after a crash. Blocks.
    package func reset(for proposal: FormationProposal) throws {
        let files = FileManager.default
        let startedMarker = GroupsStartedMarker(directory: directory.path)
        let aside: String = directory.path(of: Self.folder)
        try startedMarker.write()
        try files.createDirectory(atPath: aside, withIntermediateDirectories: true)
        for name in Self.replaced where files.fileExists(atPath: directory.path(of: name)) {
            let target: String = aside + "/" + name
            if files.fileExists(atPath: target) { try files.removeItem(atPath: target) }
            try files.moveItem(atPath: directory.path(of: name), toPath: target)
        }
        try DurableFile.syncDirectory(aside)
        try directory.replaceNode(with: Randomness.system.identifier())
        try adopt(proposal)
        try startedMarker.remove()
    }

    /// Records the cluster in a directory without a Raft log, so that the coordinator waits to be
    /// added to it. Blocks.
    package func adopt(_ proposal: FormationProposal) throws {
        var record = FormationRecord()
        record.phase = .formed(proposal)
        let store = FormationStore(directory: directory.path)
        try store.save(record)
        try store.protect()
    }
}
