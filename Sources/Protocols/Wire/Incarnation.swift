import Synchronization

/// The highest incarnation of its cluster that a node knows of. Thread-safe.
///
/// The incarnation is a number that each restore or recovery of the cluster raises. Coordinators of
/// an earlier incarnation may still form a quorum under the same cluster id, so all calls to and
/// from them are refused, except the probes with which nodes look for a cluster (`formationProbe`).
package final class Incarnation: Sendable {
    private let number = Atomic<UInt64>(0)

    package init() {}

    package var value: UInt64 { number.load(ordering: .acquiring) }

    package func raise(to new: UInt64) { number.max(new, ordering: .acquiringAndReleasing) }
}

extension WireConnection {
    /// Returns the reason to refuse `method` if the peer is a coordinator of an earlier
    /// incarnation, and `nil` otherwise.
    func supersededReason(by own: Incarnation, of method: Method) -> String? {
        guard peerIncarnation < own.value, peer?.role == .coordinator, peerCluster != nil,
            method != .formationProbe
        else { return nil }
        return "a coordinator of incarnation \(peerIncarnation) was superseded by a restore or "
            + "recovery (incarnation \(own.value))"
    }
}

extension WireError {
    /// Whether this node refused the call because the peer is of an earlier incarnation.
    package var isPeerSuperseded: Bool {
        if case .superseded = self { true } else { false }
    }
}
