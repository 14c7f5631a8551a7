import Core

/// Decides which catalogue replicas a machine with several disks runs. Pure.
///
/// It changes no votes. A replica that has to go is stopped once its successor has caught up; the
/// leaders then replace it as they would a failed one, and only then is it removed.
struct ReplicaPlan: Sendable {
    /// A coordinator of this machine that the catalogue lists, or that runs.
    struct Replica: Sendable {
        enum State: Sendable { case down, starting, current }

        var node: NodeID
        var state: State
        /// Its disk is drained or removed.
        var isLeaving: Bool = false
        /// `nil` unless it runs.
        var disk: String?
    }

    enum Step: Equatable, Sendable {
        case create(place: String)
        case stop(NodeID)
        case remove(NodeID)
    }

    /// The fewest that survive the loss of one.
    static let replicaCount: Int = 3

    /// The oldest first.
    var replicas: [Replica]
    /// Of each range; `nil` unless a replica here is up to date.
    var voters: [[NodeID]]?
    /// The coordinators of the cluster that are up.
    var up: Set<NodeID>
    /// Machines that have a coordinator.
    var machineCount: Int
    /// The places that can hold a replica, failed ones included.
    var placeCount: Int
    /// Working places without a replica, the best first.
    var sparePlaces: [String]
    /// `REPLICATE_CATALOGUE`. Replicas that already vote are maintained in any case.
    var mayGrow: Bool = true

    /// The number of replicas to run here. It is three only on the machine that the catalogue
    /// depends on, while the cluster has too few machines to spread it; otherwise one.
    var wantedCount: Int {
        guard mayGrow || voters?.contains(where: { $0.count(where: isLocal) > 1 }) == true else {
            return 1
        }
        guard machineCount < Self.replicaCount, placeCount >= Self.replicaCount else { return 1 }
        let holdsMajority: Bool =
            voters?.contains { $0.count(where: isLocal) * 2 > $0.count } == true
        // A replacement passes through two voters, one of which may be on the other machine.
        let isReplacing: Bool = replicas.count > 1 && replicas.contains { votes($0.node) }
        return machineCount <= 1 || holdsMajority || isReplacing ? Self.replicaCount : 1
    }

    /// Whether the loss of one disk would stop the catalogue, although the disks could prevent
    /// that.
    var lacksRedundancy: Bool {
        let apart: Set<NodeID> = up.subtracting(duplicates)
        return wantedCount > 1
            && voters?.allSatisfy { $0.count(where: apart.contains) >= Self.replicaCount } != true
    }

    /// The replicas that share their disk with one that stays there: a voter, or else the oldest.
    /// Release 0.4.0 put two on a separate `DATA_PATH`.
    private var duplicates: Set<NodeID> {
        var taken: Set<String> = []
        let ranked: [Replica] =
            replicas.filter { votes($0.node) } + replicas.filter { !votes($0.node) }
        return Set(ranked.filter { $0.disk.map { !taken.insert($0).inserted } == true }.map(\.node))
    }

    var steps: [Step] {
        let unwanted: Set<NodeID> = duplicates.union(replicas.filter(\.isLeaving).map(\.node))
        let staying: [Replica] = replicas.filter {
            $0.state != .down && !unwanted.contains($0.node)
        }
        let missing: Int = max(0, wantedCount - staying.count)
        let created: [Step] = sparePlaces.prefix(missing).map(Step.create)
        guard let voters, created.isEmpty else { return created }
        if let gone = replicas.first(where: { $0.state == .down && !votes($0.node) }) {
            return [.remove(gone.node)]
        }
        guard staying.count(where: { $0.state == .current }) >= wantedCount,
            voters.joined().allSatisfy(up.contains)
        else { return [] }
        let canLoseVoter: Bool = voters.allSatisfy {
            $0.count >= Self.replicaCount && !up.isSubset(of: $0)
        }
        let leaving: Replica? = replicas.first {
            unwanted.contains($0.node) && $0.state != .down && (canLoseVoter || !votes($0.node))
        }
        let surplus: Replica? = staying.count > wantedCount ? staying.last { !votes($0.node) } : nil
        return (leaving ?? surplus).map { [.stop($0.node)] } ?? []
    }

    private func isLocal(_ node: NodeID) -> Bool { replicas.contains { $0.node == node } }
    private func votes(_ node: NodeID) -> Bool { voters?.joined().contains(node) ?? true }
}
