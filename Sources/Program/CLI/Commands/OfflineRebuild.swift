import ArgumentParser
import Catalogue
import ClusterView
import Coordinator
import Core
import Foundation
import Messages
import NodeAssembly
import NodeConfiguration
import Telemetry

/// The options that `dstnode restore` and `dstnode recover` share.
struct RebuildOptions: ParsableArguments {
    @Flag(help: "Do not ask for confirmation.")
    var yes = false

    @Option(
        help: ArgumentHelp(
            "Refuse unless the catalogue has this cluster id. With it, a CLUSTER_NAME or "
                + "CLUSTER_SECRET that does not match the catalogue is only a warning.",
            valueName: "id"))
    var cluster: String?

    @Option(
        help: ArgumentHelp(
            "Use at least this incarnation. Needed only if an earlier restore or recovery ran "
                + "with a clock that was ahead.", valueName: "number"))
    var incarnation: UInt64?

    @Flag(help: "Print the result as JSON.")
    var json = false

    func validate() throws {
        if let cluster, ClusterID(hex: cluster) == nil {
            throw ValidationError("--cluster takes 32 hex digits, as `dstnode status` shows them")
        }
    }
}

/// What `dstnode restore` and `dstnode recover` do around their ``CatalogueRebuild``: settings,
/// lock, confirmation, checks of the cluster's identity, and the report.
struct OfflineRebuild {
    private struct Report: Encodable {
        let cluster: String
        let node: String
        let incarnation: UInt64
        let reason: String
        let finalizedUpgrade: Bool
        let outdatedNodes: [String]
        let repairs: [RangeReport]?
    }

    let configuration: NodeConfiguration
    let core: CatalogueRebuild
    /// Of the storage nodes in the same process.
    let storageDirectories: [String]
    private let options: RebuildOptions
    private let kind: CatalogueRebuild.Origin.Kind

    static let upgradeNotice =
        "If the catalogue is below feature version \(FeatureVersion.floor), this raises it: all "
        + "nodes must then run release 0.5.0 or later."

    /// Runs `body` while no node can start on the data directory.
    static func run(
        _ kind: CatalogueRebuild.Origin.Kind, flags: SettingFlags, options: RebuildOptions,
        replica: String? = nil,
        _ body: (OfflineRebuild) async throws -> Void
    ) async throws {
        let loaded = try flags.load()
        for warning in loaded.warnings { Terminal.printError("warning: \(warning)") }
        do {
            try DataPathCheck.refuseMinIOData(loaded.configuration.dataPath)
            let (configuration, choice) = try coordinator(
                of: loaded.configuration, for: kind, replica: replica)
            try FirstProcess.checkVolume(configuration.dataPath)
            try UnmountedDisk.check(configuration.dataPath)
            let lock = try OfflineLock(path: configuration.dataPath)
            defer { lock.release() }
            var core = CatalogueRebuild(
                directory: configuration.dataPath, now: SystemClocks().wall, random: .system)
            core.incarnationMin = max(options.incarnation ?? 0, choice?.incarnationMin ?? 0)
            if try core.finishInterrupted() {
                Terminal.printError("Completed the restore or recovery that was interrupted.")
            }
            try await body(
                OfflineRebuild(
                    configuration: configuration, core: core,
                    storageDirectories: storageDirectories(of: loaded.configuration),
                    options: options, kind: kind))
            try choice?.moveIntoPlace()
        } catch {
            throw CommandFailure(describe(error))
        }
    }

    private static func coordinator(
        of node: NodeConfiguration, for kind: CatalogueRebuild.Origin.Kind, replica: String?
    ) throws -> (NodeConfiguration, ReplicaChoice?) {
        guard replica == nil || !node.disks.paths.isEmpty else {
            throw CommandFailure("--replica is for a node with DATA_PATHS")
        }
        if node.role == .coordinator { return (node, nil) }
        guard node.isAllInOne else {
            throw CommandFailure(
                "`dstnode \(kind)` runs on a coordinator, but NODE_TYPE is \(node.role.rawValue)")
        }
        if !node.disks.paths.isEmpty { try DiskSurvey(node).checkCatalogueMount() }
        let layout = AllInOneLayout(path: node.dataPath)
        try AllInOneDirectory.checkContents(of: layout)
        guard !node.clusterSecrets.isEmpty, node.canWrapKeyRing else {
            throw CommandFailure(
                "`dstnode \(kind)` needs the cluster's original secrets: set CLUSTER_SECRET and "
                    + "ENCRYPTION_KEY, or put their files back into \(layout.secretsPath)")
        }
        guard let choice = try ReplicaChoice(of: node, for: kind, wanted: replica) else {
            return (node.configuration(of: .coordinator), nil)
        }
        var configuration: NodeConfiguration = node.configuration(ofReplica: choice.finalPath)
        configuration.dataPath = choice.path
        return (configuration, choice)
    }

    private static func storageDirectories(of node: NodeConfiguration) -> [String] {
        guard node.isAllInOne else { return [] }
        return node.disks.paths.isEmpty
            ? [AllInOneLayout(path: node.dataPath).path(of: .storage)]
            : DiskSurvey(node).directories
    }

    /// Tells the operator something before the result. With `--json` it goes to standard error.
    func explain(_ text: String) {
        if options.json { Terminal.printError(text) } else { Terminal.print(text) }
    }

    /// Returns only if the operator agrees.
    func confirm() throws(CommandFailure) {
        if !options.yes { try Terminal.confirm("\(kind)") }
    }

    /// Refuses a catalogue that is not that of `--cluster` or CLUSTER_NAME.
    func checkCluster(_ id: ClusterID, name: String?) throws(CommandFailure) {
        if let wanted = options.cluster.flatMap(ClusterID.init(hex:)), wanted != id {
            throw CommandFailure("the catalogue belongs to another cluster, \(id), not \(wanted)")
        }
        guard let name, name != configuration.clusterName else { return }
        try mismatch(
            "its name is '\(name)', and CLUSTER_NAME is '\(configuration.clusterName)'", of: id)
    }

    /// Stages the catalogue, checks it, commits it, and prints the next steps. After an error
    /// before the commit, the directory is as it was.
    func commit(reason: String, staging: () async throws -> [RangeReport]) async throws {
        let state: ProtoChanges
        let repairs: [RangeReport]
        let outcome: CatalogueRebuild.Outcome
        do {
            repairs = try await staging()
            state = try core.stagedState()
            try checkSecret(state)
            outcome = try core.commit(
                CatalogueRebuild.Origin(kind, reason: reason),
                as: CatalogueRebuild.Node(
                    nodeName: configuration.nodeName, address: "\(configuration.advertiseAddress)",
                    zone: configuration.zone, version: BuildInfo.version))
        } catch {
            throw failure(after: error)
        }
        let outdated = state.nodes.filter {
            $0.role != .coordinator && $0.membership != .left
                && $0.featureVersionMax < FeatureVersion.floor
        }
        let report = Report(
            cluster: outcome.cluster.hex, node: outcome.node.hex, incarnation: outcome.incarnation,
            reason: reason, finalizedUpgrade: outcome.finalizedUpgrade,
            outdatedNodes: outdated.map(\.name).sorted(), repairs: repairs.isEmpty ? nil : repairs)
        if options.json { try Terminal.printJSON(report) } else { Terminal.print(text(of: report)) }
    }

    private func failure(after error: any Error) -> CommandFailure {
        let cause = Self.describe(error)
        do {
            try core.abandon()
            if !core.directory.exists { return CommandFailure("\(cause). Nothing was changed") }
        } catch {
            Terminal.printError("cannot clean up: \(Self.describe(error))")
        }
        return CommandFailure("\(cause). Fix that, and run `dstnode \(kind)` again")
    }

    /// Access keys are the only thing in the catalogue that depends on CLUSTER_SECRET.
    private func checkSecret(_ state: ProtoChanges) throws(CommandFailure) {
        guard let id = ClusterID(bytes: state.cluster), !state.accessKeys.isEmpty else { return }
        let keys = AccessKeyEncryption.keys(of: configuration.clusterSecrets.map(\.value))
        if state.accessKeys.contains(where: { Self.decrypts($0, with: keys) }) { return }
        try mismatch("CLUSTER_SECRET decrypts none of its access keys", of: id)
    }

    private static func decrypts(_ key: ProtoAccessKey, with secretEncryptionKeys: [[UInt8]])
        -> Bool
    {
        let bytes = Array(key.encryptedSecret)
        guard bytes.count > BlockCipher.nonceBytes + BlockCipher.tagBytes else { return false }
        return secretEncryptionKeys.contains { secretEncryptionKey in
            var cipher = BlockCipher(key: secretEncryptionKey)
            let secret = cipher.decrypt(
                Array(bytes[BlockCipher.nonceBytes...]),
                nonce: Array(bytes[..<BlockCipher.nonceBytes]), authenticating: Array(key.id.utf8))
            return secret != nil
        }
    }

    private func mismatch(_ evidence: String, of id: ClusterID) throws(CommandFailure) {
        guard options.cluster == nil else { return Terminal.printError("warning: \(evidence)") }
        throw CommandFailure(
            "the catalogue seems to belong to another cluster: \(evidence). Correct the setting, "
                + "or pass --cluster \(id) if this is the right cluster")
    }

    private func text(of report: Report) -> String {
        var text = """

            Done: \(configuration.nodeName.printable) is now the only voter of cluster \
            \(report.cluster), incarnation \(report.incarnation). The cluster is on hold: it \
            serves requests, and background work deletes nothing.

            """
        if report.finalizedUpgrade {
            text += "The feature version was raised to \(FeatureVersion.floor).\n"
        }
        if !report.outdatedNodes.isEmpty {
            text +=
                "These nodes last ran a release before 0.5.0 and are refused until they are "
                + "upgraded: " + report.outdatedNodes.joined(separator: ", ").printable + "\n"
        }
        return text + """

            Next steps:
              1. Start this coordinator (`dstnode start`). Leave the data directories of storage \
            nodes as they are.
              2. When `dstnode status` shows it, start any other coordinators with new, empty data \
            directories. Do not run `dstnode \(kind)` on them.
              3. Check your objects and access keys. `dstnode salvage` finds objects that the \
            catalogue lacks.
              4. Run `dstnode hold release`.
            """
    }

    private static func describe(_ error: any Error) -> String {
        switch error {
        case DataDirectoryError.full(let path), CatalogueError.full(let path):
            "the disk of \(path) is full"
        case CatalogueError.unsupportedFeatureVersion, CatalogueError.unknownSchema:
            "the catalogue was written by a newer version (\(error)): upgrade dstnode"
        case let error as CatalogueError: "\(RebuildError.catalogueUnusable("\(error)"))"
        default: "\(error)"
        }
    }
}
