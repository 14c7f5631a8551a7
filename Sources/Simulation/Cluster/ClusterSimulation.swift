import Catalogue
import Coordinator
import Core
import Foundation
import Logging
import ObjectStore
import SQLite
import StorageNode

/// Simulates a whole cluster in one thread, from one seed: real coordinators, storage nodes, and
/// gateways without their HTTP layer.
///
/// `@unchecked Sendable`: confined to the thread that created it.
package final class ClusterSimulation: @unchecked Sendable {
    /// The cluster's size and configuration.
    package struct Settings: Sendable {
        package var coordinatorCount = 3
        /// Coordinators that form the cluster, which the others join.
        package var founderCount = 3
        /// Further coordinators, which only an instance refresh starts.
        package var spareCoordinatorCount = 0
        /// One restart in this many is at a new address.
        package var moveOneIn = 4
        package var storageCount = 5
        /// `nil`: 16 to 256, by the seed.
        var partitionCount: UInt16?
        package var gatewayCount = 2
        package var rangeCount = 4
        package var replicationFactor = 3
        /// What an operator raises the factor to during the fault phase.
        package var raisedReplicationFactor: Int?
        /// `ERASURE_CODING` at formation.
        package var erasureProfile: ErasureProfile?
        package var repairDelayMilliseconds: Int64 = 20_000
        package var garbageGraceMilliseconds: Int64 = 10_000
        package var sweepAgeMilliseconds: Int64 = 60_000
        /// 0: removed versions are not kept.
        var undoWindowMilliseconds: Int64 = 0
        /// Longer than any simulated upload lasts, so none is ever stale, and shorter than a clock
        /// may be ahead.
        package var staleUploadsExpiryMilliseconds: Int64 = 1_800_000
        /// Whether the sweep runs. Garbage collection must also work without it.
        package var sweeps = true
        /// Whether storage nodes rewrite every mostly empty segment, as they do on btrfs.
        package var isCopyOnWrite: Bool = false
        /// The schedule of the scrub and the replica comparison. With `nil` they never come due, so
        /// the cluster must not depend on them.
        package var checkSchedule: StorageNode.CheckSchedule?
        /// The entries that a range's log retains for coordinators that were down.
        package var keptEntries = RaftHostLimits.entriesKeptMax
        package var capacityBytes = 1 << 30
        /// The memory for one gateway's streams. Further requests get `SlowDown`.
        package var gatewayMemoryBytes = ObjectStoreLimits.memoryBytesMax
        /// Small, so that writes often reach the end of a segment.
        package var chunkSegmentBytes = 1 << 20
        /// The maximum clock drift, in parts per million.
        package var driftMillionthsMax: Int64 = 200
        /// Whether machines that are replaced get the next release.
        package var upgrades = false
        /// Whether gateways deliver the change log, and a ``DeliveryWorkload`` runs.
        package var deliversChanges = false
        package var logLevel = Logger.Level.critical
        package init() {}

        /// The storage nodes needed for all copies or fragments of a chunk.
        var storageCountMin: Int { max(replicationFactor, erasureProfile?.width ?? 0) }

        /// Without the sweep, longer than any run lasts.
        var effectiveSweepAge: Int64 { sweeps ? sweepAgeMilliseconds : 86_400_000 }
    }

    package let seed: UInt64
    package let scenario: Scenario
    package let time: SimulatedTime
    let network: SimulatedNetwork
    let monitor: ClusterMonitor
    private(set) var nodes: [SimulatedNode] = []
    let home: String
    private var settings: Settings { scenario.settings }

    /// The longest delay between the starts of the first node and of any other.
    private static let lateMilliseconds: UInt64 = 20_000

    /// The default place for a run's files: in memory, if the machine has `/dev/shm`.
    package static var defaultDirectory: String {
        let memory = "/dev/shm"
        return access(memory, W_OK) == 0 ? memory : FileManager.default.temporaryDirectory.path
    }

    /// A node's zone, from the number in its name, as in `storage-4`.
    static func zone(of name: String) -> Int {
        (name.split(separator: "-").last.flatMap { Int($0) } ?? 0) % 3
    }

    /// - Parameter directory: Must exist. The run creates a subdirectory in it, which ``end()``
    ///   removes.
    package init(
        seed: UInt64, _ scenario: Scenario, in directory: String = defaultDirectory
    ) {
        SimulatedFiles.install()
        SmallFiles.install()
        FileSync.observer.set { operation, isDone in
            if isDone, case .sync(let path) = operation { SimulatedFiles.synced(path: path) }
        }
        SimulatedFiles.seed(seed)
        self.seed = seed
        let time = SimulatedTime(seed: seed, partitionCount: scenario.settings.partitionCount)
        if scenario.erasure != nil { time.tighten("codedBytesMin") }
        var scenario = scenario
        // A reader that waits for memory has already looked up its chunks, so the garbage grace
        // period must outlast that wait.
        let grace = scenario.settings.garbageGraceMilliseconds
        if time.isTight("gatewayMemoryBytes"), !scenario.requiresReads, scenario.erasure == nil,
            grace > Int64(ObjectStoreLimits.memoryWaitTimeout)
        {
            scenario.settings.gatewayMemoryBytes = scenario.clients.leanMemoryBytes
        }
        self.scenario = scenario
        monitor = ClusterMonitor(scenario.settings)
        home = directory + "/world-\(seed)-\(ProcessInfo.processInfo.processIdentifier)"
        let network = SimulatedNetwork(time)
        self.time = time
        self.network = network
        add(.coordinator, settings.coordinatorCount + settings.spareCoordinatorCount)
        monitor.lost = Set(nodes.dropFirst(settings.coordinatorCount).map(\.name))
        add(.storage, settings.storageCount)
        add(.gateway, settings.gatewayCount)
        // These checks assume one history, which a drill breaks on purpose.
        monitor.checksLeaders = scenario.recovery == nil
        guard scenario.recovery == nil else { return }
        network.callListeners = CallListeners(
            checker: ResponseChecker(time, nodes, monitor),
            durability: DurabilityChecker(time, nodes),
            rpcFaults: scenario.hasRPCFaults ? RPCFaultTrigger(time, scenario.rpcFaults) : nil)
    }

    private func add(_ role: NodeRole, _ count: Int) {
        for number in 1...count {
            nodes.append(
                SimulatedNode(
                    "\(role.rawValue)-\(number)", role, time, network, monitor, home: home,
                    settings: settings))
        }
    }

    /// Tears the cluster down. Suspended tasks never resume, so their memory is never freed; this
    /// empties the large objects that they reference.
    package func tearDown() {
        for node in nodes { time.perform { node.end() } }
        time.clear()
        network.callListeners = nil
        nodes = []
        try? FileManager.default.removeItem(atPath: home)
    }

    package func startAll() throws {
        try time.perform { for node in expectedNodes { try node.start() } }
    }

    /// Starts the nodes. In half of the runs, those of one role or all of them start at random
    /// times, as the machines of an instance group do.
    ///
    /// - Returns: Milliseconds by which all nodes will have been started.
    func startStaggered() throws -> UInt64 {
        let choices: [[NodeRole]] = [
            [], [], [], [.storage], [.coordinator], [.coordinator, .storage, .gateway],
        ]
        let late = choices.randomElement(using: &time.random) ?? []
        if late.isEmpty {
            try startAll()
            return 0
        }
        time.perform {
            for node in nodes {
                let most = late.contains(node.role) ? Self.lateMilliseconds : 0
                start(node, after: .random(in: 0...most, using: &time.random))
            }
        }
        return Self.lateMilliseconds
    }

    private func start(_ node: SimulatedNode, after milliseconds: UInt64) {
        time.after(SimulatedTime.milliseconds(milliseconds)) { [monitor] in
            if node.isUp || monitor.lost.contains(node.name) { return }
            do {
                try node.start()
            } catch {
                monitor.failed("\(node.name) does not start: \(error)")
            }
        }
    }

    /// Runs until all nodes report that they are ready.
    ///
    /// - Returns: The milliseconds that it took; `nil` on a timeout.
    package func runUntilReady(atMost milliseconds: UInt64) -> UInt64? {
        runUntil(atMost: milliseconds, pollingEvery: 100) { self.areAllReady() }
    }

    /// - Parameter pause: Milliseconds between two polls.
    /// - Returns: Milliseconds until the condition held; `nil` on a timeout.
    func runUntil(
        atMost milliseconds: UInt64, pollingEvery pause: UInt64, _ condition: () -> Bool
    ) -> UInt64? {
        let begun = time.now
        let end = begun + SimulatedTime.milliseconds(milliseconds)
        while time.now < end, !time.isSpinning {
            if condition() { return (time.now - begun) / 1_000_000 }
            time.run(until: time.now + SimulatedTime.milliseconds(pause))
        }
        return nil
    }

    /// The nodes that should be running: all but the lost ones and unused spares.
    var expectedNodes: [SimulatedNode] { nodes.filter { !monitor.lost.contains($0.name) } }

    func areAllReady() -> Bool {
        expectedNodes.allSatisfy { node in
            guard let process = node.process else { return false }
            return awaitResult { await process.unreadiness() } == .some(nil)
        }
    }

    /// Why nodes are not ready.
    func unreadyReasons() -> String {
        expectedNodes.compactMap { node in
            guard let process = node.process else { return "\(node.name): down" }
            if let failure = process.failure { return "\(node.name): ended: \(failure)" }
            guard let reason = awaitResult({ await process.unreadiness() }) else {
                return "\(node.name): does not answer"
            }
            return reason.map { "\(node.name): \($0)" }
        }.joined(separator: "; ")
    }

    func inspect(isDeep: Bool = false) -> ClusterInspection {
        time.perform {
            SimulatedFiles.withoutReadFaults {
                ClusterInspection(
                    expectedNodes, settings, monitor, at: SimulatedClocks.trueWall(at: time),
                    isDeep: isDeep)
            }
        }
    }

    /// Runs the simulation until an async closure has returned.
    ///
    /// - Returns: `nil` if it does not return within a simulated minute.
    func awaitResult<Value: Sendable>(_ body: @escaping @Sendable () async -> Value) -> Value? {
        let box = Box<Value>()
        time.perform { _ = Task { box.value = await body() } }
        let end = time.now + SimulatedTime.milliseconds(60_000)
        time.run(until: end, isDone: { box.value != nil })
        return box.value
    }

    /// `@unchecked Sendable`: confined to the simulation's thread.
    private final class Box<Value>: @unchecked Sendable { var value: Value? }
}
