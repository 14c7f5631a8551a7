import Core
import Foundation
import Messages
import NIOCore
import Wire

/// Turns a coordinator's directory into that of a new member of its cluster. A coordinator whose
/// Raft log is damaged may have forgotten votes, so it must not keep its identity.
package struct Rejoin: Sendable {
    /// Holds the files of the last identity.
    package static let folder: String = "damaged"
    private static let replaced: [String] = [
        "raft-log", "catalogue", "comparison", "catalogue-mark",
    ]
    private static let timeout: TimeAmount = .seconds(2)

    private let directory: DataDirectory

    package init(_ directory: DataDirectory) { self.directory = directory }

    /// Whether a new identity, filled from the other coordinators, ends this error.
    package static func cures(_ error: any Error) -> Bool {
        switch error as? RaftHostError {
        case .logLost, .forgotten, .damaged, .log(.corrupt): true
        default: false
        }
    }

    /// The incarnation that a directory belongs to; `nil` if it has no readable record. Blocks.
    package static func incarnation(at path: String) -> UInt64? {
        (try? FormationStore(directory: path).load())?.proposal.map { $0.incarnation ?? 0 }
    }

    /// The cluster's record, from another coordinator whose ranges all have a leader.
    package func findQuorum(at addresses: [String], by pool: WirePool) async -> FormationProposal? {
        let (me, deadline): (NodeIdentity, NIODeadline) = (
            directory.identity, pool.now + Self.timeout
        )
        let incarnation: UInt64 = Self.incarnation(at: directory.path) ?? 0
        // A coordinator that does not respond is no evidence.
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

    /// Sets the old files aside. Until its last step the directory counts as one whose log was
    /// lost, so after a crash it is repeated. Blocks.
    package func reset(for proposal: FormationProposal) throws {
        let (files, beginning) = (FileManager.default, BeginningRecord(directory: directory.path))
        let aside: String = directory.path(of: Self.folder)
        try beginning.write()
        try files.createDirectory(atPath: aside, withIntermediateDirectories: true)
        for name in Self.replaced where files.fileExists(atPath: directory.path(of: name)) {
            let target: String = aside + "/" + name
            if files.fileExists(atPath: target) { try files.removeItem(atPath: target) }
            try files.moveItem(atPath: directory.path(of: name), toPath: target)
        }
        try DurableFile.syncDirectory(aside)
        try directory.replaceNode(with: Randomness.system.identifier())
        try adopt(proposal)
        try beginning.remove()
    }

    /// Makes a directory without a log that of a coordinator which waits to be added. Blocks.
    package func adopt(_ proposal: FormationProposal) throws {
        var record = FormationRecord()
        record.phase = .formed(proposal)
        let store = FormationStore(directory: directory.path)
        try store.save(record)
        try store.protect()
    }
}
