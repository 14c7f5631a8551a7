import Coordinator
import Core
import NodeAssembly
import NodeConfiguration

/// Chooses among the catalogue replicas of a node with several disks. The node's next start leaves
/// the others out, as superseded.
enum ReplicaChoice {
    /// An interrupted run first, then the incarnation, and the sums of the terms and the indexes.
    private typealias Rank = (Int, UInt64, UInt64, UInt64)

    /// - Returns: `nil` if it has no usable one.
    static func path(
        of node: NodeConfiguration, for kind: CatalogueRebuild.Origin.Kind, wanted: String?
    ) throws -> String? {
        guard !node.disks.paths.isEmpty else { return nil }
        let usable: [ReplicaDirectory] = try DiskSurvey(node).replicas.filter(isUsable)
        let list: String = usable.map(\.path).joined(separator: ", ").printable
        if let wanted {
            guard let found = usable.first(where: { [$0.path, $0.path + "/"].contains(wanted) })
            else {
                throw CommandFailure("--replica must be one of: \(list)")
            }
            return found.path
        }
        let newest: String? = usable.map { ($0.path, rank(of: $0)) }.max { $0.1 < $1.1 }?.0
        guard usable.count > 1, let newest else { return newest }
        guard kind == .recover else {
            throw CommandFailure(
                "this node has catalogue replicas, which may be newer than the backup: run "
                    + "`dstnode recover`, or move all of them aside: \(list)")
        }
        Terminal.complain("Using \(newest.printable). --replica chooses among: \(list)")
        return newest
    }

    private static func isUsable(_ replica: ReplicaDirectory) throws -> Bool {
        do {
            try OfflineLock(path: replica.path).release()
            return true
        } catch {
            if case .locked = error { throw error }
            Terminal.complain("warning: leaving out a catalogue replica: \(error)".printable)
            return false
        }
    }

    /// One whose log cannot be read comes last.
    private static func rank(of replica: ReplicaDirectory) -> Rank {
        let core = CatalogueRebuild(
            directory: replica.path, now: SystemClocks().wall, random: .system)
        let log: [CatalogueRebuild.Survivor.Position] = (try? core.survivor())?.positions ?? []
        return (
            core.directory.exists ? 1 : 0, replica.incarnation ?? 0, log.reduce(0) { $0 + $1.term },
            log.reduce(0) { $0 + $1.index }
        )
    }
}
