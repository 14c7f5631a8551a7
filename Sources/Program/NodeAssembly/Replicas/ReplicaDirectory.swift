import Coordinator
import Core
import NodeConfiguration

/// A catalogue replica of an `all` node, as found on disk.
package struct ReplicaDirectory: Hashable, Sendable {
    /// The entry of `DATA_PATHS`, or `DATA_PATH`, that holds it.
    let place: String
    package let path: String
    /// `nil` if it cannot be read.
    let identity: NodeIdentity?
    /// `nil` until it has recorded its cluster.
    package let incarnation: UInt64?

    package func hash(into hasher: inout Hasher) { hasher.combine(path) }

    /// Blocks, on a hung disk indefinitely.
    static func all(in place: String) -> [ReplicaDirectory] {
        AllInOneLayout(path: place).replicaPaths.map { path in
            ReplicaDirectory(
                place: place, path: path, identity: try? DataDirectory.read(path),
                incarnation: Rejoin.incarnation(at: path))
        }
    }

    /// Where it goes if a recovery did not use it.
    var setAsidePath: String { "\(place)/\(AllInOneLayout.setAsidePrefix)\(suffix)" }
    /// Where it goes to be deleted.
    var discardedPath: String { "\(place)/\(AllInOneLayout.discardedPrefix)\(suffix)" }

    private var suffix: Substring { identity?.node.hex.prefix(8) ?? "" }

    /// The newest incarnation first, and within it the one in `DATA_PATH`. Blocks for a bounded
    /// time.
    static func all(of node: NodeConfiguration) -> [ReplicaDirectory] {
        let calls = node.disks.responsivePlaces.map { place in BlockingCall { all(in: place) } }
        let found: [ReplicaDirectory] = BlockingCall.values(
            of: calls, within: DiskSettings.responseSeconds
        ).flatMap { $0 ?? [] }
        let cluster: ClusterID? = found.first { $0.place == node.dataPath }?.identity?.cluster
        func rank(_ replica: ReplicaDirectory) -> (UInt64, Int) {
            (replica.incarnation.map { $0 &+ 1 } ?? 0, replica.place == node.dataPath ? 1 : 0)
        }
        return found.filter {
            $0.place == node.dataPath
                || $0.isAdded && (cluster == nil || $0.identity?.cluster == cluster)
        }.sorted { rank($0) > rank($1) }
    }

    /// Those that have lost their `node.json`, and therefore never start. Blocks.
    package static func unidentified(of node: NodeConfiguration) -> [ReplicaDirectory] {
        node.disks.responsivePlaces.flatMap { place in
            let layout: AllInOneLayout = AllInOneLayout(path: place)
            return layout.replicaDirectories.filter { !layout.replicaPaths.contains($0) }.map {
                ReplicaDirectory(
                    place: place, path: $0, identity: nil, incarnation: Rejoin.incarnation(at: $0))
            }
        }
    }

    /// Whether it is not the node's original coordinator, of which there is one.
    var isAdded: Bool { path != AllInOneLayout(path: place).path(of: .coordinator) }
}

/// The directories of catalogue replicas in one place.
struct PlaceContents: Sendable {
    var replicas: [ReplicaDirectory] = []
    var setAside: [String] = []
    var discarded: [String] = []
}
