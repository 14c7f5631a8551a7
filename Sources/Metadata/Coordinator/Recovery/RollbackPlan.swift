import ClusterView
import Core
import Messages

/// The pure logic of `RollbackDetector`. It compares *marks*, the newest committed log positions
/// that storage nodes and gateways have seen, with the coordinators' logs.
///
/// Positions are comparable only within one history of the catalogue. A restore or recovery raises
/// the *incarnation*, and any continuation from an older catalogue raises the *timeline*.
enum RollbackPlan {
    /// Evidence of a rollback: where a mark's entries are missing, and which nodes may have them.
    struct Finding: Equatable {
        /// Ranges whose leader lacks the mark's entry.
        var ranges: Set<UInt32> = []
        /// Coordinators that have the missing entries.
        var newerNodes: Set<NodeID> = []
        /// Voters listed in the mark that did not respond, and so may have the missing entries.
        var unresponsive: Set<NodeID> = []
    }

    /// A node's mark, or an empty one if it belongs to an earlier incarnation or timeline.
    static func relevant(
        _ seen: ProtoCatalogueMark, incarnation: UInt64, timeline: UInt64
    ) -> ProtoCatalogueMark {
        guard (seen.incarnation, seen.timeline) < (incarnation, timeline) else { return seen }
        return .with {
            $0.incarnation = incarnation
            $0.timeline = timeline
        }
    }

    /// The later of two marks of one incarnation, range by range.
    static func merged(_ one: ProtoCatalogueMark, _ other: ProtoCatalogueMark) -> ProtoCatalogueMark
    {
        guard one.timeline == other.timeline else {
            return one.timeline > other.timeline ? one : other
        }
        var mark = one
        mark.featureVersion = max(one.featureVersion, other.featureVersion)
        mark.positions = latest(one.positions + other.positions)
        mark.voters = Array(
            (one.voters + other.voters.filter { !one.voters.contains($0) })
                .prefix(Limits.nodeCountMax))
        return mark
    }

    /// The mark to return to a node. It keeps the node's position in each range where this replica
    /// lacks that entry.
    static func advanced(
        _ seen: ProtoCatalogueMark, by survey: LogSurvey, featureVersion: UInt32
    ) -> ProtoCatalogueMark {
        var mark = seen
        mark.featureVersion = featureVersion
        mark.positions = latest(
            seen.positions
                + survey.applied.filter { !survey.lacking.contains(RangeID(rawValue: $0.range)) })
        if survey.lacking.isEmpty { mark.voters = survey.voters.sorted().map(\.data) }
        return mark
    }

    /// - Parameters:
    ///   - timeline: The timeline of the system range's leader.
    ///   - earlier: The previous finding. It stays valid, although the leader may since have
    ///     written new entries at the lost positions.
    /// - Returns: `nil` if there is no evidence of a rollback.
    static func finding(
        for mark: ProtoCatalogueMark, timeline: UInt64, replies: [NodeID: ProtoCompareReply],
        earlier: Finding?
    ) -> Finding? {
        var finding = earlier ?? Finding()
        // Positions of another timeline cannot be compared.
        if mark.timeline == timeline {
            finding.ranges.formUnion(replies.values.flatMap(\.absentAsLeader))
            if finding.ranges.isEmpty { return nil }
        }
        let complete = replies.filter { _, reply in
            reply.timeline >= mark.timeline && finding.ranges.isSubset(of: reply.present)
        }
        // If all coordinators have the positions by now, new entries have replaced the lost ones.
        if complete.count < replies.count {
            finding.newerNodes.subtract(replies.keys)
            finding.newerNodes.formUnion(complete.keys)
        }
        finding.unresponsive = Set(mark.voters.compactMap { NodeID(bytes: $0) })
            .subtracting(replies.keys).subtracting(finding.newerNodes)
        return finding
    }

    private static func latest(_ positions: [ProtoRangePosition]) -> [ProtoRangePosition] {
        Dictionary(positions.map { ($0.range, $0) }) { $0.index >= $1.index ? $0 : $1 }
            .values.sorted { $0.range < $1.range }
    }
}
