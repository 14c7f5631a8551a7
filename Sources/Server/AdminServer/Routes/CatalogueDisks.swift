import ClusterView
import Core

/// Whether a disk can be retired, given the catalogue replica that it may hold. Pure.
struct CatalogueDisks {
    let cluster: ClusterState
    /// The disks that an operator drains or removes.
    let leaving: [ClusterState.Node]

    /// The catalogue replicas on those disks that must move. A coordinator that is down has failed
    /// with its disk. One whose machine loses all its disks is retired as a node of its own.
    var replicas: [ClusterState.Node] {
        coordinators.filter { replica in
            leaving.contains { $0.role == .storage && Self.shareDisk($0, replica) }
                && !remainingDisks(of: replica.machine).isEmpty
                && (cluster.liveness[replica.id]?.state == .up || coordinators.count == 1)
        }
    }

    /// Why a replica cannot move to another disk of its machine, with the remedy.
    var refusal: String? {
        guard let replica = replicas.first else { return nil }
        let remaining: [ClusterState.Node] = remainingDisks(of: replica.machine)
        let spare: Int = remaining.count { disk in
            cluster.liveness[disk.id]?.state == .up
                && !coordinators.contains { Self.shareDisk(disk, $0) }
        }
        let moving: Int = coordinators.count { other in
            other.machine == replica.machine && !other.disk.isEmpty
                && !remaining.contains { Self.shareDisk($0, other) }
        }
        // Its successor may be running already.
        let isDraining: Bool = leaving.allSatisfy { $0.membership == .draining }
        guard coordinators.count < 3 || spare < moving && !(isDraining && coordinators.count > 3)
        else { return nil }
        let remedy = "add disks until three others can hold a replica each"
        return "\(Self.contents(of: replica)), which cannot be moved: \(remedy). To move only its "
            + "chunks and keep the disk mounted, add --chunks-only."
    }

    static func contents(of replica: ClusterState.Node) -> String {
        "\(replica.machine):\(replica.disk) also holds a catalogue replica and any generated secrets"
    }

    private var coordinators: [ClusterState.Node] {
        cluster.nodes(of: .coordinator).filter(\.isMember)
    }

    private func remainingDisks(of machine: String) -> [ClusterState.Node] {
        cluster.nodes(of: .storage).filter { disk in
            disk.machine == machine && disk.isMember && !leaving.contains { $0.id == disk.id }
        }
    }

    private static func shareDisk(_ one: ClusterState.Node, _ other: ClusterState.Node) -> Bool {
        !one.disk.isEmpty && (one.machine, one.disk) == (other.machine, other.disk)
    }
}
