import ClusterView
import Core
import Messages
import NodeConfiguration
import NodeSettings
import StorageNode
import Synchronization
import Telemetry
import Wire

/// The disks of a process as its port, its checks and its heartbeats see them. The
/// ``DiskSupervisor`` changes them. Only ``makeNode(for:on:)`` touches a disk.
final class DiskSet: Sendable {
    /// One entry of `DATA_PATHS`.
    struct Disk: Sendable {
        let path: String
        var run: DiskRun?
        /// Its current run has been ready.
        var isServing = false
        /// Why it does not serve; `nil` also while it first starts.
        var problem: DiskProblem?
        var isRemoved = false

        var isStarting: Bool { !isServing && !isRemoved && problem == nil }
    }

    private struct State {
        var disks: [Disk]
        var hasStarted = false
    }

    /// The disks that save the catalogue's position within seconds. Each save costs a hard disk
    /// several seeks.
    private static let promptMarkCount = 4

    let host: NodeHost
    let survey: DiskSurvey
    let shared: SharedProcess?
    /// Whether each disk keeps the result of `ZONE=auto`.
    let savesZone: Bool
    private let cataloguePool: String?
    private let repairRate: RepairBudget.Rate
    private let state: Mutex<State>

    init(_ host: NodeHost, survey: DiskSurvey, shared: SharedProcess?, savesZone: Bool = false) {
        self.host = host
        self.survey = survey
        self.shared = shared
        self.savesZone = savesZone
        cataloguePool = shared == nil ? nil : FileSystem(of: survey.home)?.pool
        repairRate = .init(bytesPerSecond: host.configuration.settings[.data.repairRate])
        state = Mutex(State(disks: survey.disks.map { Disk(path: $0.path) }))
        host.metrics.add { [weak self] in
            (self?.all ?? []).filter { !$0.isRemoved }.map {
                MetricRegistry.Sample("disk.up", [("disk", $0.path)], $0.isServing ? 1 : 0)
            }
        }
    }

    var all: [Disk] { state.withLock { $0.disks } }
    var runs: [DiskRun] { all.compactMap(\.run) }

    /// Whether every disk has served or was found unavailable. A disk that starts later does not
    /// make the process unready.
    var hasStarted: Bool { state.withLock { $0.hasStarted } }

    func replace(with disks: [Disk]) {
        state.withLock { state in
            state.disks = disks
            if !disks.contains(where: \.isStarting) { state.hasStarted = true }
        }
    }

    func server(for node: NodeID?) -> WireServer? {
        guard let node = node ?? runs.first?.node else { return nil }
        return runs.first { $0.node == node }?.parts?.base.server
    }

    var metrics: [MetricRegistry] { [host.metrics] + runs.compactMap { $0.parts?.base.metrics } }

    // MARK: Heartbeats

    /// Blocks.
    func makeNode(for facts: DiskFacts, on base: NodeBase) -> StorageNode {
        var disk = StorageNode.Disk(
            machine: host.configuration.machine, path: facts.path, diskCount: survey.disks.count,
            repairRate: repairRate,
            admission: { self.blocker(to: facts) },
            notes: {
                guard self.reporter == facts.path else { return [] }
                return DiskRules.sharingNotes(self.runs.map(\.facts))
                    + (self.shared?.replicaNotes ?? [])
            })
        disk.outages = { self.outages(reportedBy: facts.path) }
        disk.sharedPool = { self.all.first(where: \.isServing)?.run?.parts?.base.pool }
        disk.savesMarkLazily = {
            // The last disks, because the first ones hold the catalogue that the mark checks.
            let prompt = self.all.lazy.filter(\.isServing).suffix(Self.promptMarkCount)
            return prompt.count == Self.promptMarkCount
                && !prompt.contains { $0.path == facts.path }
        }
        // A replica may have to move to any of them.
        let mayHoldReplica =
            shared != nil && facts.fitsReplica && survey.disks.count >= ReplicaPlan.replicaCount
        return StorageAssembly.node(
            on: base, disk: disk,
            sharesCatalogueDisk: mayHoldReplica || facts.failureDomain == cataloguePool
        ) { [certificates = base.certificates] in
            (certificates.problem.map { [$0] } ?? []) + self.problems(reportedBy: facts.path)
        }
    }

    private func blocker(to facts: DiskFacts) -> String? {
        // If mount points have changed, the catalogue still has another disk at this path, and
        // would take a blank one for its replacement.
        let isEarly =
            facts.identity?.cluster == nil
            && all.contains { $0.isStarting && $0.run?.facts.identity?.cluster != nil }
        return isEarly ? "waiting for the disks that hold data" : nil
    }

    /// The disk whose heartbeats carry what concerns the whole process.
    private var reporter: String? { all.first(where: \.isServing)?.path }

    /// - Parameter path: `nil` for the coordinator, which reports while no disk serves.
    func problems(reportedBy path: String?) -> [String] { path == reporter ? host.problems : [] }

    /// Release 0.5.0 finds the disk by the beginning of the text.
    func outages(reportedBy path: String?) -> [ProtoNodeProblem] {
        guard path == reporter else { return [] }
        return all.filter { !$0.isRemoved }.compactMap { disk in
            guard let problem = disk.problem else { return nil }
            let text =
                "disk \(host.configuration.machine):\(disk.path) is out of service: \(problem)"
            return ProtoNodeProblem(.diskOutOfService, text, disk: disk.path)
        }
    }
}
