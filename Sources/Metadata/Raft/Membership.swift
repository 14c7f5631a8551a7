import Core

/// The members of a group. Voters elect leaders and count towards commits; learners only receive
/// the log (Raft thesis §4.2.1).
package struct Membership: Hashable, Sendable {
    /// Sorted, without duplicates, and disjoint from `learners`.
    package private(set) var voters: [NodeID]
    /// Sorted, without duplicates.
    package private(set) var learners: [NodeID]

    package static let none = Membership(voters: [], learners: [])

    package init(voters: some Sequence<NodeID>, learners: some Sequence<NodeID> = []) {
        let voters = Set(voters)
        self.voters = voters.sorted()
        self.learners = Set(learners).subtracting(voters).sorted()
    }

    package func isVoter(_ node: NodeID) -> Bool { voters.contains(node) }
    package func isLearner(_ node: NodeID) -> Bool { learners.contains(node) }
    package func contains(_ node: NodeID) -> Bool { isVoter(node) || isLearner(node) }

    /// The membership after `change`, which differs by at most one voter (Raft thesis §4.1).
    ///
    /// - Returns: `nil` if the change has no effect or would leave no voter.
    package func applying(_ change: MembershipChange) -> Membership? {
        switch change {
        case .addLearner(let node):
            return contains(node)
                ? nil : Membership(voters: voters, learners: learners + [node])
        case .promote(let node), .promotePair(let node, _):
            guard isLearner(node) else { return nil }
            return Membership(voters: voters + [node], learners: learners.filter { $0 != node })
        case .remove(let node):
            guard contains(node), voters != [node] else { return nil }
            return Membership(
                voters: voters.filter { $0 != node }, learners: learners.filter { $0 != node })
        }
    }
}

/// A single-server membership change. It is safe because any majority of the old membership
/// overlaps any majority of the new one (Raft thesis §4.1).
package enum MembershipChange: Hashable, Sendable {
    case addLearner(NodeID)
    /// Makes a learner a voter. The caller decides when the learner has caught up far enough.
    case promote(NodeID)
    /// For a sole voter: promotes the first learner, and the second once that entry is durable
    /// locally. Two voters need each other to commit, so waiting for the commit would leave the
    /// group stuck if the first learner failed just then.
    case promotePair(NodeID, NodeID)
    /// Removes a voter or a learner.
    case remove(NodeID)
}
