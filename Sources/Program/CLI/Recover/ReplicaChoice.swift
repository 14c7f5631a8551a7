import Coordinator
import Core
import Foundation
import NodeAssembly
import NodeConfiguration

/// The catalogue replica of a node with several disks that a recovery uses. The node sets the
/// others aside, as superseded.
struct ReplicaChoice {
    let path: String
    /// Where the node looks for it: another path only for one that was set aside.
    let finalPath: String
    /// Above those of all replicas, whatever the clock says.
    let incarnationMin: UInt64

    /// - Returns: `nil` if the node has no usable one.
    init?(of node: NodeConfiguration, for kind: CatalogueRebuild.Origin.Kind, wanted: String?)
        throws
    {
        guard !node.disks.paths.isEmpty else { return nil }
        let survey: DiskSurvey = DiskSurvey(node)
        for problem in survey.problems {
            Terminal.printError(
                "warning: a newer catalogue replica may be on \(problem)".printable)
        }
        let replicas: [ReplicaDirectory] = survey.replicas
        let usable: [ReplicaDirectory] = try replicas.filter(Self.isUsable)
        incarnationMin = (replicas.compactMap(\.incarnation).max() ?? 0) &+ 1
        guard let wanted else {
            let unidentified: [ReplicaDirectory] = ReplicaDirectory.unidentified(of: node)
            for replica in unidentified {
                Terminal.printError("warning: \(replica.path) has no node.json".printable)
            }
            let all: [ReplicaDirectory] = replicas + unidentified
            guard let chosen = try Self.choose(among: usable, of: all, for: kind) else {
                return nil
            }
            path = chosen
            finalPath = chosen
            return
        }
        var choices: [(path: String, finalPath: String)] = usable.map { ($0.path, $0.path) }
        for layout in node.disks.responsivePlaces.map(AllInOneLayout.init) {
            choices += layout.paths(withPrefix: AllInOneLayout.setAsidePrefix).map {
                ($0, layout.newReplicaPath())
            }
        }
        guard let found = choices.first(where: { [$0.path, $0.path + "/"].contains(wanted) }) else {
            throw CommandFailure(
                "--replica must be one of: \(choices.map(\.path).joined(separator: ", ").printable)"
            )
        }
        (path, finalPath) = found
    }

    /// To be called once the recovery is committed.
    func moveIntoPlace() throws {
        guard path != finalPath else { return }
        try FileManager.default.moveItem(atPath: path, toPath: finalPath)
        try DurableFile.syncDirectory(finalPath + "/..")
    }

    private static func choose(
        among usable: [ReplicaDirectory], of all: [ReplicaDirectory],
        for kind: CatalogueRebuild.Origin.Kind
    ) throws -> String? {
        guard !usable.isEmpty, (kind == .recover ? all : usable).count > 1 else {
            return usable.first?.path
        }
        let list: String = usable.map(\.path).joined(separator: ", ").printable
        guard kind == .recover else {
            throw CommandFailure(
                "this node has catalogue replicas, which may be newer than the backup: run "
                    + "`dstnode recover`, or move all of them aside: \(list)")
        }
        let interrupted: String? = usable.map(\.path).first { StagedDirectory(path: $0).exists }
        let chosen: String = try interrupted ?? mostComplete(among: usable, of: all)
        Terminal.printError("Using \(chosen.printable). --replica chooses among: \(list)")
        return chosen
    }

    /// Of the last recovery's replicas, the one that has every change of the others, including
    /// those that cannot be used.
    private static func mostComplete(among usable: [ReplicaDirectory], of all: [ReplicaDirectory])
        throws -> String
    {
        let incarnation: UInt64? = all.map { $0.incarnation ?? 0 }.max()
        // One without a record of its incarnation may be of any.
        let paths: [String] = all.filter { $0.incarnation ?? incarnation == incarnation }.map(
            \.path)
        let contents: [ReplicaContents] = paths.map(ReplicaContents.init)
        let lineages: [ReplicaLineage] = paths.map(ReplicaLineage.init)
        let haveDiverged: Bool = lineages.contains { lineages.contains(where: $0.hasDiverged) }
        let complete: [ReplicaContents] = contents.filter { replica in
            !haveDiverged && replica.isReadable && contents.allSatisfy(replica.contains)
                && usable.contains { $0.path == replica.path }
        }
        if let best = complete.first(where: \.hasLog) ?? complete.first { return best.path }
        for replica in contents {
            Terminal.printError("\(replica.path): \(replica.summary)".printable)
        }
        throw CommandFailure(
            "no usable catalogue replica is certain to have all changes of the others, so nothing "
                + "was changed: choose one with --replica. The others are kept. `dstnode salvage` "
                + "finds the objects that the chosen one lacks, except those that were stored inline"
        )
    }

    private static func isUsable(_ replica: ReplicaDirectory) throws -> Bool {
        do {
            try OfflineLock(path: replica.path).release()
            return true
        } catch {
            if case .locked = error { throw error }
            Terminal.printError("warning: leaving out a catalogue replica: \(error)".printable)
            return false
        }
    }
}
