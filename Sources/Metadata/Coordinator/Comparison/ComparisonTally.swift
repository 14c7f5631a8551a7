import Core
import Messages

/// Tallies the digests that a range's replicas compute for each span of rows during a
/// `ComparisonPass`, and decides by majority which replicas differ. Pure.
///
/// Nothing is rebuilt before the pass ends: a replica that agrees in one span may differ in
/// another, and a copy of it would then outvote the correct one.
struct ComparisonTally: Sendable {
    struct Verdict: Equatable, Sendable {
        /// Members that agreed with the majority in every span.
        var verified: Set<NodeID> = []
        var differing: Set<NodeID> = []
        /// Members that missed a span, and differed in none.
        var unknown: Set<NodeID> = []
        /// Replicas differ, and none is known to be correct.
        var isUndecided = false
    }

    private let voters: Set<NodeID>
    private let members: Set<NodeID>
    /// The members that have responded for every span so far.
    private(set) var participants: Set<NodeID>
    private(set) var differing: Set<NodeID>
    private var lacksMajority = false
    /// The pass ended because the participants disagree, not merely because too few responded.
    private var isSplit = false

    /// - Parameter damaged: Members that report corruption themselves.
    init(
        voters: Set<NodeID>, members: Set<NodeID>, participants: Set<NodeID>,
        damaged: Set<NodeID> = []
    ) {
        self.voters = voters
        self.members = members
        self.participants = participants
        differing = damaged
    }

    var canReachMajority: Bool { isMajority(participants) }

    /// - Returns: The digest of a majority of the voters; `nil` without one, which ends the pass.
    mutating func add(_ digests: [NodeID: ProtoSpanDigest]) -> ProtoSpanDigest? {
        participants.formIntersection(digests.keys)
        var groups: [ProtoSpanDigest: Set<NodeID>] = [:]
        for (node, digest) in digests where participants.contains(node) && digest.error.isEmpty {
            groups[digest, default: []].insert(node)
        }
        // A sole voter does not outvote its learner: if two replicas differ, either may be wrong.
        let agreed = groups.first {
            isMajority($0.value) && ($0.value.count > 1 || participants.count == 1)
        }
        if let agreed {
            differing.formUnion(participants.subtracting(agreed.value))
            return agreed.key
        }
        lacksMajority = true
        isSplit = !participants.isEmpty && !groups.values.contains(participants)
        if isSplit { differing.formUnion(participants) }
        return nil
    }

    /// `nil` if too few voters responded, so that the pass must be repeated.
    var verdict: Verdict? {
        if lacksMajority && !isSplit { return nil }
        let verified = participants.subtracting(differing)
        return Verdict(
            verified: verified, differing: differing,
            unknown: members.subtracting(verified).subtracting(differing),
            isUndecided: verified.isEmpty)
    }

    private func isMajority(_ nodes: Set<NodeID>) -> Bool {
        nodes.intersection(voters).count * 2 > voters.count
    }
}
