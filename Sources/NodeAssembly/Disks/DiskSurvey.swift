import Core
import Foundation
import NodeConfiguration

/// All entries of `DATA_PATHS` before the node starts. A list that is wrong stops the start. A disk
/// that is merely unavailable does not.
package struct DiskSurvey: Sendable {
    let rules: DiskRules
    /// In the order of the list.
    let disks: [(path: String, inspection: DiskFacts.Inspection)]
    /// Why an `all` node runs without its coordinator and gateway; `nil` if it has them.
    private(set) var catalogueFault: String?
    private let configuration: NodeConfiguration

    /// Writes nothing, and blocks for a bounded time.
    package init(_ configuration: NodeConfiguration) {
        self.configuration = configuration
        // A container engine mounts /etc/hosts from the host. An empty mount point of the host,
        // passed in as a volume, is usually on the same file system.
        let rules = DiskRules(
            requiresMounts: configuration.disks.requiresMounts,
            systemDevices: Set(["/", "/etc/hosts"].compactMap(Container.device)))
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
    /// - Throws: ``DiskProblem``, ``NoDiskLeft``.
    static func forStart(_ configuration: NodeConfiguration) throws -> DiskSurvey? {
        guard !configuration.disks.paths.isEmpty else { return nil }
        var survey = DiskSurvey(configuration)
        survey.catalogueFault = survey.findCatalogueFault()
        if try survey.createTrialDirectories() { survey = DiskSurvey(configuration) }
        try survey.checkConflicts()
        if survey.usable.isEmpty, survey.catalogueCluster == nil {
            let isSlow = survey.disks.contains { $0.inspection == .failure(.unresponsive) }
            throw NoDiskLeft(problems: survey.problems, needsOperator: !isSlow)
        }
        if survey.runsCatalogue {
            try survey.checkCatalogueMount()
            try survey.checkCatalogueIsPresent()
        }
        return survey
    }

    var usable: [DiskFacts] { disks.compactMap { try? $0.inspection.get() } }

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
        let missing = disks.filter {
            $0.inspection != .failure(.unresponsive) && access($0.path, F_OK) != 0
        }
        for (path, _) in missing {
            do {
                try FileManager.default.createDirectory(
                    atPath: path, withIntermediateDirectories: true)
                try DurableFile.syncDirectory(path + "/..")
            } catch {
                throw DiskProblem(
                    "cannot create \(path) (\(error.localizedDescription)): create it, with user "
                        + "\(geteuid()) as its owner")
            }
        }
        return !missing.isEmpty
    }

    package func checkConflicts() throws(DiskProblem) {
        let (usable, cluster) = (usable, catalogueCluster)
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

    private var layout: AllInOneLayout { AllInOneLayout(path: configuration.dataPath) }

    var runsCatalogue: Bool { configuration.isAllInOne && catalogueFault == nil }

    /// With coordinators on other machines, the disks can serve without the local catalogue.
    private func findCatalogueFault() -> String? {
        guard configuration.isAllInOne, !configuration.isStandalone,
            usable.contains(where: { $0.identity?.cluster != nil })
        else { return nil }
        let call = BlockingCall { () -> String? in
            do {
                try checkCatalogueMount()
                try checkCatalogueIsPresent()
                try DurableFile.replace(
                    layout.path(of: .coordinator) + "/node.json.check", with: [])
                return nil
            } catch let error as DurableFileError {
                // Opening the directory deals with all other errors.
                return [EIO, EROFS].contains(error.code) ? "\(error)" : nil
            } catch {
                return "\(error)"
            }
        }
        let seconds = Double(DiskProbe.patienceMilliseconds) / 1000
        let fault: String? =
            BlockingCall.values(of: [call], within: seconds)[0]
            ?? .some("\(layout.path) does not respond")
        return fault.map {
            "\(configuration.label) runs without its coordinator and gateway until it is restarted "
                + "with a working disk for the catalogue: \($0)"
        }
    }

    /// An identity that cannot be read is reported when its directory is opened.
    private var catalogueCluster: ClusterID? {
        guard runsCatalogue else { return nil }
        return (try? DataDirectory.read(layout.path(of: .coordinator)))?.cluster
    }

    var catalogueDevice: UInt64? {
        runsCatalogue ? Container.device(of: layout.path) : nil
    }

    private func holdsCatalogue(_ path: String) -> Bool {
        (layout.path + "/").hasPrefix(path + "/")
    }

    /// The entry that contains the catalogue, or else shares its file system.
    var catalogueDisk: String? {
        let device = catalogueDevice
        return configuration.disks.paths.first(where: holdsCatalogue)
            ?? usable.first { $0.device == device }?.path
    }

    /// Refuses to create a catalogue in an empty mount point.
    package func checkCatalogueMount() throws(DiskProblem) {
        guard let disk = disks.first(where: { holdsCatalogue($0.path) }),
            case .failure(let problem) = disk.inspection, !layout.hasIdentity(.coordinator)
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
