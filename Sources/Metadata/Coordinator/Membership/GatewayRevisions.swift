import ClusterView
import Core

/// The revision of the system range that each gateway has applied, as its watches report it. Pure.
struct GatewayRevisions {
    /// Gateways that have watched lately: older entries go whenever a gateway is added.
    private var watches: [NodeID: (revision: UInt64, at: MonotonicTime)] = [:]

    /// A gateway asks for changes only after it has applied the earlier ones.
    mutating func record(_ gateway: NodeID, revision: UInt64, at now: MonotonicTime) {
        guard watches.updateValue((revision, now), forKey: gateway) == nil else { return }
        watches = watches.filter { Self.isRecent($0.value.at, now) }
    }

    /// Whether every gateway that may still serve has applied `revision`.
    ///
    /// - Parameter expected: Gateways that may be serving by a former leader's word, so that their
    ///   silence proves nothing.
    func haveApplied(_ revision: UInt64, expected: [NodeID], at now: MonotonicTime) -> Bool {
        expected.allSatisfy { watches[$0]?.revision ?? 0 >= revision }
            && watches.values.allSatisfy { $0.revision >= revision || !Self.isRecent($0.at, now) }
    }

    /// A view is as old as the watch that confirmed it.
    private static func isRecent(_ time: MonotonicTime, _ now: MonotonicTime) -> Bool {
        now.milliseconds < time.milliseconds + ClusterViewLimits.staleAfterMilliseconds
    }
}
