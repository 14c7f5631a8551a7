import ClusterView
import Core
import Messages

/// Compares what storage nodes and gateways have seen with what the coordinators have. Pure.
enum RollbackPlan {
    /// What the catalogue lacks of a mark.
    struct Finding: Equatable {
        /// Ranges whose leader lacks the mark's entry.
        var ranges: Set<UInt32> = []
        /// Coordinators that have what is missing.
        var holders: Set<NodeID> = []
        /// Voters of the mark that did not answer: they may have it.
        var absent: Set<NodeID> = []
    }

    /// The part of a node's mark that says something about this history of the cluster.
    static func relevant(
        _ seen: ProtoCatalogueMark, incarnation: UInt64, timeline: UInt64
    ) -> ProtoCatalogueMark {
        guard (seen.incarnation, seen.timeline) < (incarnation, timeline) else { return seen }
        return .with { ($0.incarnation, $0.timeline) = (incarnation, timeline) }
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

    /// A node's next mark. It keeps its own position wherever this replica lacks it.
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
    ///   - timeline: The system leader's.
    ///   - earlier: What was found before. It stands, although new entries may hide the gap.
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
        // If all have them by now, new entries have taken the places of the lost ones.
        if complete.count < replies.count {
            finding.holders.subtract(replies.keys)
            finding.holders.formUnion(complete.keys)
        }
        finding.absent = Set(mark.voters.compactMap { NodeID(bytes: $0) })
            .subtracting(replies.keys).subtracting(finding.holders)
        return finding
    }

    private static func latest(_ positions: [ProtoRangePosition]) -> [ProtoRangePosition] {
        Dictionary(positions.map { ($0.range, $0) }) { $0.index >= $1.index ? $0 : $1 }
            .values.sorted { $0.range < $1.range }
    }
}
