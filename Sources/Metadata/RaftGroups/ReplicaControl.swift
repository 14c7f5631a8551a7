import Catalogue
import Core
import Foundation
import Messages

/// The operations of ``RaftHost`` that ``CatalogueComparison`` and the integrity checks use to
/// compare, quarantine and rebuild this node's replicas of the catalogue.
package protocol ReplicaControl: Sendable {
    func health(of range: RangeID) -> ReplicaHealth

    /// Whether no other coordinator votes in the range.
    func isOnlyVoter(of range: RangeID) -> Bool

    /// Reports an error that a reader of ``RunningConsensus/store(of:)`` has hit.
    func report(_ error: CatalogueError, of range: RangeID) async

    /// Swaps in the file that was converted to page checksums, between two batches of entries.
    func finish(_ conversion: ChecksumConversion, of range: RangeID) async throws

    /// Sets the check that a replica without page checksums runs before it reports a write as
    /// refused. Undetected damage could make it refuse a write that the other replicas applied, and
    /// the proposer would then delete chunks that are in use.
    func confirmRefusals(by check: @escaping RefusalCheck)

    /// The digest of a span of rows that this replica took when it applied the `DigestSpan` command
    /// with this `token`; `nil` if it has none. A comparison checks that all replicas have the
    /// same.
    func digest(of range: RangeID, token: UInt64) -> ProtoSpanDigest?

    /// Sends the commit index to the followers now, not with the next heartbeat.
    func announceCommit(of range: RangeID) async

    /// Records that a comparison has completed, which clears earlier read errors.
    func comparisonCompleted(of range: RangeID)

    /// Counts, for metrics, a comparison that this node has led and the replicas that differed.
    func countComparison(differences: Int)

    /// Takes this replica out of use until it is rebuilt, also across restarts. The node keeps its
    /// log and goes on voting, but does not lead.
    ///
    /// - Parameter successors: Where leadership may be transferred.
    func quarantine(_ range: RangeID, successors: Set<NodeID>) async throws

    /// Replaces a quarantined replica with a snapshot from `source`.
    ///
    /// - Parameter request: Asks the source for a snapshot at this index or later, and returns
    ///   when it has been delivered.
    func rebuild(
        _ range: RangeID, from source: NodeID, request: (UInt64) async throws -> Void
    ) async throws

    /// The source's part of ``rebuild(_:from:request:)``: sends `node` a snapshot at `index` or
    /// later, and returns when it has been delivered.
    func sendReplacement(of range: RangeID, to node: NodeID, from index: UInt64) async throws
}

/// Whether two replicas agree that a chunk is unreferenced.
package typealias RefusalCheck = @Sendable (RangeID, _ chunk: Data) async -> Bool

/// The known problems of one replica on this node.
package struct ReplicaHealth: Hashable, Sendable {
    /// The replica is out of use: it serves no queries, and committed entries wait unapplied.
    package var isSuspended = false
    /// Suspended, and a comparison has ordered its rebuild.
    package var isQuarantined = false
    /// SQLite has reported corruption, or the file is missing.
    package var damage: String?
    /// A read has failed for another reason since the last comparison.
    package var hadReadError = false

    package static let healthy = ReplicaHealth()
    static let quarantined = ReplicaHealth(isSuspended: true, isQuarantined: true)

    /// Whether the replica may be copied, and may confirm that a chunk is unreferenced before that
    /// chunk is deleted.
    package var isTrusted: Bool { !isSuspended && damage == nil }

    /// - Parameter suspends: Whether the replica is suspended if `error` shows damage.
    mutating func record(_ error: CatalogueError, suspends: Bool) {
        guard error.isDamage else { return hadReadError = true }
        damage = damage ?? "\(error)"
        if suspends { isSuspended = true }
    }
}

/// Why a replica was not rebuilt this time.
package enum ReplacementError: Error, Equatable, CustomStringConvertible {
    case inDoubt, behind, busy, notDelivered, notQuarantined

    package var description: String {
        switch self {
        case .inDoubt: "the source replica is itself in doubt"
        case .behind: "the source replica is behind"
        case .busy: "the source is sending another snapshot"
        case .notDelivered: "the snapshot was not delivered: see the source's log"
        case .notQuarantined: "the replica is not waiting to be rebuilt"
        }
    }
}
