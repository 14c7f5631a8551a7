import ClusterView
import Core
import Foundation
import Logging
import NodeConfiguration
import NodeSettings

/// All entries of `DATA_PATHS` before the node starts. A list that is wrong stops the start. A disk
/// that is merely unavailable does not.
package struct DiskSurvey: Sendable {
    let rules: DiskRules
    /// In the order of the list.
    let disks: [(path: String, inspection: DiskFacts.Inspection)]
    /// Of an `all` node, those of the newest incarnation first.
    package private(set) var replicas: [ReplicaDirectory] = []
    /// Where an `all` node opens its gateway: a place that works.
    private(set) var home: String
    /// The coordinator that starts with the process; `nil` if none of its disks can hold one yet.
    private(set) var firstReplica: String?
    private let configuration: NodeConfiguration

    /// Writes nothing, and blocks for a bounded time.
    package init(_ configuration: NodeConfiguration) {
        self.configuration = configuration
        home = configuration.dataPath
        replicas = ReplicaDirectory.all(of: configuration)
        // A container engine mounts /etc/hosts from the host. An empty mount point of the host,
        // passed in as a volume, is usually on the same file system.
        let rules = DiskRules(
            requiresMounts: configuration.settings[.node.requireMounts],
            systemDevices: Set(["/", "/etc/hosts"].compactMap(Container.device)),
            followsOtherDisks: configuration.minio.toleratesSharedFileSystem)
        self.rules = rules
        let paths = configuration.disks.paths
        let calls = paths.map { path in BlockingCall { DiskFacts.inspect(path) } }
        let inspections = BlockingCall.values(of: calls, within: DiskSettings.responseSeconds)
            .map { $0 ?? .failure(.unresponsive) }
        let found = inspections.compactMap { try? $0.get() }
        disks = zip(paths, inspections).map { path, inspection in
            let problem = (try? inspection.get()).flatMap {
                rules.mountProblem(of: $0, among: found)
            }
            return (path, problem.map { .failure($0) } ?? inspection)
        }
    }

    /// - Returns: `nil` without `DATA_PATHS`.
    /// - Throws: ``DiskProblem``, ``NoDiskLeft``, ``UnmountedDisk``.
    static func forStart(_ configuration: NodeConfiguration) throws -> DiskSurvey? {
        guard !configuration.disks.paths.isEmpty else { return nil }
        var survey = DiskSurvey(configuration)
        if try survey.createTrialDirectories() { survey = DiskSurvey(configuration) }
        try survey.checkConflicts()
        if survey.usable.isEmpty, survey.catalogueCluster == nil {
            let isSlow = survey.disks.contains { $0.inspection == .failure(.unresponsive) }
            throw NoDiskLeft(
                problems: survey.problems, needsOperator: !isSlow && survey.late == nil)
        }
        do {
            if configuration.isAllInOne { try survey.chooseHome() }
        } catch {
            // The catalogue may be on that disk.
            if let late = survey.late { throw late }
            throw error
        }
        return survey
    }

    /// A disk of `/etc/fstab` may still be mounted, so systemd must start the node again for it.
    private var late: UnmountedDisk? {
        for (path, inspection) in disks {
            guard case .failure(let problem) = inspection, problem != .unresponsive,
                let point = UnmountedDisk.missingMount(for: path)
            else { continue }
            return .listed(path: path, mountPoint: point)
        }
        return nil
    }

    var usable: [DiskFacts] { disks.compactMap { try? $0.inspection.get() } }

    package var directories: [String] { usable.compactMap(\.directory) }

    package var problems: [String] {
        disks.compactMap { path, inspection in
            if case .failure(let problem) = inspection { "disk \(path): \(problem)" } else { nil }
        }
    }

    /// With `REQUIRE_MOUNTS=false`, at the first start only: later, a missing directory is a
    /// missing disk.
    ///
    /// - Returns: Whether it created any.
    private func createTrialDirectories() throws(DiskProblem) -> Bool {
        guard !rules.requiresMounts, catalogueCluster == nil,
            usable.allSatisfy({ $0.identity == nil })
        else { return false }
        let missing = disks.filter { $0.inspection != .failure(.unresponsive) }
            .map { MinIOService.drive(of: $0.path) }.filter { access($0, F_OK) != 0 }
        for path in missing {
            do {
                try FileManager.default.createDirectory(
                    atPath: path, withIntermediateDirectories: true)
                try DurableFile.syncDirectory(path + "/..")
            } catch {
                throw DiskProblem(
                    "cannot create \(path) (\(error)): create it, with user "
                        + "\(geteuid()) as its owner")
            }
        }
        return !missing.isEmpty
    }

    package func checkConflicts() throws(DiskProblem) {
        let usable = usable
        let cluster = catalogueCluster
        for (index, disk) in usable.enumerated() {
            if let problem = rules.clusterProblem(of: disk, in: cluster) { throw problem }
            for other in usable[..<index] {
                if let problem = rules.conflict(other, disk) { throw problem }
            }
        }
        try checkSingleDiskIsListed()
    }

    /// A node that moves to `DATA_PATHS` must not leave its chunks behind unnoticed.
    private func checkSingleDiskIsListed() throws(DiskProblem) {
        let path = configuration.dataPath
        guard !configuration.disks.paths.contains(path) else { return }
        let directory = configuration.isAllInOne ? layout.path(of: .storage) : path
        let call = BlockingCall { try? DataDirectory.read(directory) }
        guard case let identity?? = BlockingCall.values(of: [call], within: 1)[0],
            identity.role == .storage, identity.cluster != nil,
            !usable.contains(where: { $0.identity?.node == identity.node })
        else { return }
        throw DiskProblem(
            "DATA_PATH \(path) holds a storage node's data, but is not in DATA_PATHS: add it to the "
                + "list. If it was drained and removed, empty \(directory)")
    }

    // MARK: The catalogue of an `all` node

    private var layout: AllInOneLayout { AllInOneLayout(path: home) }

    /// Prefers a place with a replica. With coordinators on other machines, any disk will do.
    private mutating func chooseHome() throws(DiskProblem) {
        let joined = usable.filter { $0.identity?.cluster != nil }
        let current = replicas.filter { $0.incarnation == replicas[0].incarnation }
        let hasPeers =
            !joined.isEmpty && (!configuration.isStandalone || joined.contains(where: knowsPeers))
        var choices: [(place: String, replica: String?)] = current.map { ($0.place, $0.path) }
        if current.allSatisfy({ $0.identity?.cluster == nil }) {
            do {
                try checkCatalogueMount()
                try checkCatalogueIsPresent()
                choices = [(home, layout.path(of: .coordinator))]
            } catch {
                guard hasPeers else { throw error }
            }
        }
        if hasPeers { choices += joined.map { ($0.path, nil) } }
        // Opening the last one reports what is wrong.
        (home, firstReplica) =
            choices.dropLast().first { Self.isUsable($0.place, replica: $0.replica) }
            ?? choices[choices.count - 1]
        if let used = joined.first,
            configuration.clusterSecrets.isEmpty || !configuration.canWrapKeyRing
        {
            throw DiskProblem(
                "\(used.path) holds data, but the secrets that it was written with are missing: "
                    + "mount their disk, or set CLUSTER_SECRET and ENCRYPTION_KEY to the originals")
        }
    }

    /// A node that started alone has no seeds, also after others have joined it.
    private func knowsPeers(_ disk: DiskFacts) -> Bool {
        guard let directory = disk.directory else { return false }
        let known = KnownCoordinators(
            path: directory + "/coordinators.json", seeds: [], logger: Logger(label: "disks"))
        return Set(known.adding(to: [])).count >= ReplicaPlan.replicaCount
    }

    private static func isUsable(_ place: String, replica: String?) -> Bool {
        let directory: String = replica ?? place
        let call = BlockingCall { () -> Bool in
            do {
                _ = try DataDirectory.read(directory)
                _ = try DataDirectory.read(AllInOneLayout(path: place).path(of: .gateway))
                try DurableFile.replace(directory + "/node.json.check", with: [])
                unlink(directory + "/node.json.check")
                return true
            } catch {
                return [ENOSPC, EDQUOT, ENOENT].contains((error as? DurableFileError)?.code)
            }
        }
        let seconds = Double(DiskProbe.timeoutMilliseconds) / 1000
        return BlockingCall.values(of: [call], within: seconds)[0] ?? false
    }

    /// An identity that cannot be read is reported when its directory is opened.
    private var catalogueCluster: ClusterID? { replicas.first?.identity?.cluster }

    private func holdsCatalogue(_ path: String) -> Bool {
        (layout.path + "/").hasPrefix(path + "/")
    }

    /// The entry that contains a replica's place, or else shares its file system; empty if there is
    /// none. Blocks unless the place is an entry.
    func disk(of place: String) -> String {
        let paths = configuration.disks.paths
        if let entry = paths.first(where: { (place + "/").hasPrefix($0 + "/") }) { return entry }
        guard configuration.disks.responsivePlaces.contains(place) else { return "" }
        let pool: String? = FileSystem(of: place)?.pool
        return usable.first { $0.failureDomain == pool }?.path ?? ""
    }

    /// Refuses to create a catalogue in an empty mount point.
    package func checkCatalogueMount() throws(DiskProblem) {
        guard let disk = disks.first(where: { holdsCatalogue($0.path) }),
            case .failure(let problem) = disk.inspection, replicas.isEmpty
        else { return }
        throw DiskProblem("the catalogue's disk \(disk.path) cannot be used: \(problem)")
    }

    /// Refuses to create a second catalogue while the first may be on a disk that is missing.
    private func checkCatalogueIsPresent() throws(DiskProblem) {
        guard !layout.hasJoined(.coordinator),
            let used = usable.first(where: { $0.identity?.cluster != nil })
        else { return }
        let start = "\(used.path) holds data, but its catalogue is missing from \(layout.path)"
        if configuration.isStandalone {
            throw DiskProblem(
                "\(start): mount the catalogue's disk, run `dstnode restore`, or set SEED_NODES if "
                    + "the cluster has other nodes")
        }
        if let problem = problems.first, configuration.disks.paths.contains(layout.path) {
            throw DiskProblem(
                "\(start), and may be on \(problem). To start a new coordinator without that disk, "
                    + "take it out of DATA_PATHS")
        }
    }
}

/// No entry of `DATA_PATHS` can serve, so the process exits.
struct NoDiskLeft: Error, CustomStringConvertible {
    let problems: [String]
    /// Whether another start would fail in the same way.
    let needsOperator: Bool

    var description: String {
        "no disk of DATA_PATHS can be used; " + problems.joined(separator: "; ")
    }
}
