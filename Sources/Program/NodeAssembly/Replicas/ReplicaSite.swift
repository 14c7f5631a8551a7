import ClusterView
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
    func workingDisks(in cluster: ClusterState) -> [String] {
        disks.all.filter { $0.isServing && $0.run?.facts.fitsReplica == true }.compactMap {
            $0.run?.node.flatMap { cluster.nodes[$0] }
        }
        .filter { $0.isMember && cluster.liveness[$0.id]?.freeBytes ?? 0 > 0 }.sorted {
            $0.capacityBytes >> 30 > $1.capacityBytes >> 30
        }
        .map(\.disk).filter(node.disks.paths.contains)
    }

    /// A separate `DATA_PATH` is not retired with a disk, unless it is on that disk.
    func isLeaving(_ place: String, in cluster: ClusterState) -> Bool {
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

    /// Deletes a replica that the cluster has removed. Its identity goes first, so that a crash
    /// leaves nothing that could start.
    func erase(_ replica: ReplicaDirectory) throws {
        try FileManager.default.removeItem(atPath: replica.path + "/node.json")
        try FileManager.default.removeItem(atPath: replica.path)
    }

    func moveNodeFiles(from place: String, to other: String) throws {
        try copyNodeFiles(to: other, replaces: false)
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
