import ClusterView
import Coordinator
import Core
import Foundation
import NodeConfiguration
import NodeSettings

/// The places of an `all` node that can hold a catalogue replica, and the files that accompany each
/// replica: the stored secrets and the gateway's identity. With them, the node starts from any one.
struct ReplicaSite: Sendable {
    let node: NodeConfiguration
    let host: NodeHost
    let shared: SharedProcess
    let disks: DiskSet
    let lineages: OpenedLineages = OpenedLineages()
    /// The entry of `DATA_PATHS` that shares the disk of a separate `DATA_PATH`; may be empty.
    private let catalogueDisk: String
    /// A separate `DATA_PATH`, if it had a mounted disk to itself at the start.
    let ownPlace: (path: String, device: UInt64)?

    init(_ node: NodeConfiguration, _ host: NodeHost, _ shared: SharedProcess, _ disks: DiskSet) {
        (self.node, self.host, self.shared, self.disks) = (node, host, shared, disks)
        catalogueDisk = node.disks.cataloguePath.map(disks.survey.disk) ?? ""
        let rules: DiskRules = disks.survey.rules
        if let path = node.disks.cataloguePath, catalogueDisk.isEmpty,
            node.disks.responsivePlaces.contains(path), let device = Container.device(of: path),
            !rules.requiresMounts || !rules.systemDevices.contains(device)
        {
            ownPlace = (path, device)
        } else {
            ownPlace = nil
        }
    }

    private var places: [String] { node.disks.paths + [node.disks.cataloguePath].compactMap { $0 } }

    var setup: ReplicaMachine.Setup {
        ReplicaMachine.Setup(
            places: places,
            sharedDisks: catalogueDisk.isEmpty
                ? [:] : node.disks.cataloguePath.map { [$0: catalogueDisk] } ?? [:],
            ownPlace: ownPlace?.path, isStandalone: node.isStandalone,
            mayGrow: node.settings[.node.replicateCatalogue])
    }

    func facts(of cluster: ClusterState) -> ReplicaMachine.ClusterFacts {
        let coordinators: [ClusterState.Node] = cluster.nodes(of: .coordinator)
        let others: [String] = coordinators.filter { $0.machine != node.machine && $0.isMember }
            .map(\.address)
        var facts = ReplicaMachine.ClusterFacts(
            isOnHold: cluster.hold.isSet, timeline: cluster.timeline,
            machineCount: Set(others + ["\(node.advertiseAddress)"]).count,
            leaving: Set(places.filter { isLeaving($0, in: cluster) }),
            working: workingDisks(in: cluster))
        for coordinator in coordinators {
            let state: ReplicaMachine.ClusterFacts.Member.State =
                switch cluster.liveness[coordinator.id]?.state {
                case _ where coordinator.membership == .left: .removed
                case .up?: .up
                case .suspect?: .suspect
                default: .down
                }
            facts.members[coordinator.id] = .init(
                state: state, isLocal: coordinator.machine == node.machine,
                joinedMilliseconds: coordinator.joinedMilliseconds)
        }
        return facts
    }

    var placeCount: Int {
        disks.all.count { !$0.isRemoved && $0.run?.facts.fitsReplica != false }
            + (node.disks.cataloguePath != nil && catalogueDisk.isEmpty ? 1 : 0)
    }

    func device(of place: String) -> UInt64? {
        place == ownPlace?.path
            ? ownPlace?.device : disks.runs.first { $0.facts.path == place }?.facts.device
    }

    func disk(of place: String) -> String {
        place == node.disks.cataloguePath ? catalogueDisk : place
    }

    /// The disks that serve, have space and are not being drained, the largest first.
    private func workingDisks(in cluster: ClusterState) -> [String] {
        disks.all.filter { $0.isServing && $0.run?.facts.fitsReplica == true }.compactMap {
            $0.run?.node.flatMap { cluster.nodes[$0] }
        }
        .filter { $0.isMember && cluster.liveness[$0.id]?.freeBytes ?? 0 > 0 }.sorted {
            $0.capacityBytes >> 30 > $1.capacityBytes >> 30
        }
        .map(\.disk).filter(node.disks.paths.contains)
    }

    /// A separate `DATA_PATH` is not retired with a disk, unless it is on that disk.
    private func isLeaving(_ place: String, in cluster: ClusterState) -> Bool {
        guard let disk = disks.all.first(where: { $0.path == disk(of: place) }) else {
            return false
        }
        return disk.isRemoved
            || disk.run?.node.flatMap { cluster.nodes[$0] }?.membership == .draining
    }

    func base(on directory: DataDirectory, in place: String) throws -> NodeBase {
        var configuration: NodeConfiguration = node.configuration(ofReplica: directory.path)
        configuration.disk = disk(of: place)
        return try NodeBase(
            host.host(ofReplica: configuration), directory: directory, shared: shared)
    }

    // MARK: Blocking

    /// - Parameter replaces: Also secrets that differ. Only once this node's are known to be right.
    func copyNodeFiles(to place: String, replaces: Bool) throws {
        let layout = AllInOneLayout(path: place)
        try Self.copySecrets(of: node, to: layout, replaces: replaces)
        guard let gateway = shared.directories[.gateway], gateway.identity.cluster != nil else {
            return
        }
        try Self.write(
            JSONEncoder().encode(gateway.identity), to: layout.path(of: .gateway) + "/node.json",
            replaces: false)
    }

    static func copySecrets(
        of node: NodeConfiguration, to layout: AllInOneLayout, replaces: Bool
    ) throws {
        for (setting, keys) in [
            (Setting.node.clusterSecret, node.clusterSecrets),
            (.keys.encryptionKey, node.encryptionKeys),
        ] {
            try ShadowCopy.synchronize(layout.path(of: setting))
            guard let written = node.storedSecrets[setting] else { continue }
            let path: String = layout.path(of: setting)
            // A newer file is an operator's, for the next start. One may be deleted for Vault.
            let found: Date? = AllInOneLayout.modificationDate(of: path)
            if found.map({ $0 > written }) ?? (replaces && node.vault?.ringKey != nil) { continue }
            let text: String = keys.map { Hex.encode($0.value) }.joined(separator: ",") + "\n"
            try write(Data(text.utf8), to: path, replaces: replaces, dated: written)
        }
    }

    func perform(_ job: ReplicaMachine.Job) -> ReplicaMachine.Outcome {
        do {
            switch job {
            case .search(let place):
                let layout: AllInOneLayout = AllInOneLayout(path: place)
                return .found(
                    PlaceContents(
                        replicas: ReplicaDirectory.all(in: place),
                        setAside: layout.paths(withPrefix: AllInOneLayout.setAsidePrefix),
                        discarded: layout.paths(withPrefix: AllInOneLayout.discardedPrefix)))
            case .readTimeline(let replica):
                try Self.require(replica)
                return .timeline(ReplicaContents.timeline(at: replica.path))
            case .discard(let replica):
                // The others were older copies when they replaced it, if it has diverged from them.
                let isKept: Bool = lineages.hasDiverged(replica)
                try Self.rename(replica, to: isKept ? replica.setAsidePath : replica.discardedPath)
            case .setAside(let replica): try Self.rename(replica, to: replica.setAsidePath)
            case .purge(let path): try FileManager.default.removeItem(atPath: path)
            case .copyNodeFiles(let replica):
                try Self.require(replica)
                try copyNodeFiles(to: replica.place, replaces: false)
                try Self.require(replica)
            case .deleteNodeFiles(let place): try deleteNodeFiles(in: place)
            case .recordRound(let quorum, let timeline):
                try lineages.recordRound(of: quorum, timeline: timeline, check: Self.require)
            }
            return .done
        } catch {
            return .failed("\(error)")
        }
    }

    private static func require(_ replica: ReplicaDirectory) throws {
        guard let node = replica.identity?.node, try DataDirectory.read(replica.path)?.node == node
        else { throw DiskProblem("\(replica.path) was unmounted or replaced") }
    }

    private static func rename(_ replica: ReplicaDirectory, to path: String) throws {
        try require(replica)
        try FileManager.default.moveItem(atPath: replica.path, toPath: path)
        try DurableFile.syncDirectory(replica.place)
    }

    private func deleteNodeFiles(in place: String) throws {
        // Another disk may have been mounted there, whose replica needs them.
        let cluster: ClusterState? = shared.follower?.state
        for replica in ReplicaDirectory.all(in: place)
        where replica.identity.flatMap({ cluster?.nodes[$0.node] })?.membership != .left {
            throw DiskProblem("\(replica.path) is still a member of a cluster")
        }
        let (layout, files) = (AllInOneLayout(path: place), FileManager.default)
        let secrets: [String] = node.storedSecrets.keys.map(layout.path(of:))
        for path in secrets + secrets.map({ $0 + ShadowCopy.suffix }) + [layout.path(of: .gateway)]
        where files.fileExists(atPath: path) {
            try files.removeItem(atPath: path)
        }
    }

    private static func write(
        _ content: Data, to path: String, replaces: Bool, dated date: Date = Date()
    )
        throws
    {
        let found: Data? = FileManager.default.contents(atPath: path)
        guard found == nil || replaces && found != content else { return }
        let directory: String = URL(filePath: path).deletingLastPathComponent().path
        // Writing the file reports why there is no directory.
        _ = mkdir(directory, 0o700)
        unlink(path + ShadowCopy.suffix)
        try DurableFile.replace(path, with: Array(content))
        try FileManager.default.setAttributes([.modificationDate: date], ofItemAtPath: path)
        try ShadowCopy.synchronize(path)
        try DurableFile.syncDirectory(directory + "/..")
    }
}
