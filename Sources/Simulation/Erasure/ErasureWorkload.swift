import ClusterView
import Core
import Placement

/// Writes an archive of large objects that no client changes, and puts it through a script. Random
/// faults alone would not guarantee that a run moves, sweeps or converts any fragment.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
final class ErasureWorkload: @unchecked Sendable {
    typealias CheckFailure = ClusterSimulation.CheckFailure

    /// For each step. With the tightest limits, a run transfers only a few KiB a second.
    static let stepMilliseconds: UInt64 = 900_000
    static let archiveName = "archive"
    private static let archiveCount = 12
    private static let archiveWritesMax = 1_000

    unowned let simulation: ClusterSimulation
    let script: ErasureScript
    let archive: DrillClients
    let sampler: FragmentSampler
    let converter: SimulatedConverter
    let administrator: SimulatedOperator
    let note: (String) -> Void
    private var isBusy = false

    var time: SimulatedTime { simulation.time }
    var state: ClusterState? { OperatorClient(nodes: simulation.nodes).newestState }

    /// - Parameter note: Adds a line to the report of a failure.
    /// - Returns: `nil` if the scenario has no erasure coding.
    init?(_ simulation: ClusterSimulation, note: @escaping (String) -> Void) {
        guard let script = simulation.scenario.erasure else { return nil }
        self.simulation = simulation
        self.script = script
        self.note = note
        var settings = simulation.scenario.clients
        // A last stripe that is short, full, and of one block or less.
        settings.sizes = [131_073, 196_608, 200_000, 270_000]
        archive = DrillClients(simulation.time, settings, name: Self.archiveName) {
            [nodes = simulation.nodes] in nodes.compactMap { $0.process?.objects }
        }
        sampler = FragmentSampler(simulation)
        converter = SimulatedConverter(simulation.time, simulation.nodes)
        administrator = SimulatedOperator(simulation.time, simulation.nodes, simulation.monitor) {
            [unowned simulation] in
            simulation.inspect()
        }
    }

    /// Before the clients and the faults begin.
    func prepare() throws {
        let profile = simulation.scenario.settings.erasureProfile
        try expect("the erasure policy is in effect") {
            state?.erasureProfile == profile && simulation.inspect().isSettled
        }
        try run("the archive has its buckets") { [archive] in await archive.makeBuckets() }
        // A write may fail, or fall back to copies.
        try expect("the archive is written") {
            let stored = simulation.inspect().referenced.count { $0.profile == profile }
            for _ in 0..<max(0, Self.archiveCount - stored) { try writeOne() }
            return stored >= Self.archiveCount
        }
        try expectFullRedundancy()
        sampler.chunks = simulation.inspect().referenced.filter { $0.profile != nil }.sorted()
        time.perform { sampler.start() }
        try beginScript()
    }

    /// After the faults are healed and the clients have stopped.
    func finish() throws {
        guard script == .conversion else { return }
        try expect("every policy has been applied") { converter.hasFinishedPolicies }
        converter.stop()
        try expect("conversion has ended") { converter.runningCount == 0 }
        let policy = state?.erasureProfile
        for (chunk, bytes) in simulation.inspect().objectChunks.sorted(by: { $0.key < $1.key }) {
            let isLarge: Bool =
                StripeLayout.smallChunkBytes.contains(bytes)
                || policy.map { bytes > ($0.dataCount - 1) * Limits.blockBytes } == true
            if chunk.profile != (isLarge ? policy : nil) {
                throw CheckFailure(text: "chunk \(chunk) of \(bytes) bytes was not converted")
            }
        }
    }

    /// Once the cluster has settled.
    ///
    /// - Returns: The counts, for the report.
    func verify() throws -> String {
        try readArchive()
        time.perform { sampler.sample() }
        let last = simulation.inspect(isDeep: true)
        if let text = last.violations.first ?? last.lostChunks.min() {
            throw CheckFailure(text: text)
        }
        let history = simulation.monitor.fragments
        if let event = script.requiredEvents.first(where: { history.counts[$0] == nil }) {
            throw CheckFailure(text: "coverage: no fragment was \(event); \(history.summary)")
        }
        return "; fragments \(history.summary)"
    }

    // MARK: Steps

    /// Without injected overload. Gateways avoid a node that refused a write, so with frequent
    /// refusals nearly every chunk would fall back to copies.
    func writeOne() throws {
        guard archive.writeCount < Self.archiveWritesMax else {
            throw CheckFailure(
                text: "liveness: too few of \(archive.writeCount) writes were erasure-coded")
        }
        let refusedOneIn = simulation.network.faults.refusedOneIn
        simulation.network.faults.refusedOneIn = 0
        defer { simulation.network.faults.refusedOneIn = refusedOneIn }
        try run("a write to the archive has ended") { [archive] in
            await archive.writeOne()
            return true
        }
    }

    func readArchive() throws {
        time.perform { archive.beginReadingAll() }
        try expect("the archive is read") { !archive.isReadingAll }
    }

    func expectFullRedundancy() throws {
        try expect("every chunk has its full redundancy", every: 2_000) {
            simulation.inspect().isProtected
        }
    }

    /// - Parameter body: Returns whether it has succeeded.
    func run(_ what: String, _ body: @escaping @Sendable () async -> Bool) throws {
        isBusy = true
        time.perform {
            _ = Task {
                if await !body() {
                    self.simulation.monitor.failed("liveness: gave up before \(what)")
                }
                self.isBusy = false
            }
        }
        try wait(until: what, every: 50) { !isBusy }
    }

    func expect(_ what: String, every pause: UInt64 = 500, _ condition: () throws -> Bool) throws {
        try wait(until: what, every: pause, condition)
        note(what)
    }

    private func wait(until what: String, every pause: UInt64, _ condition: () throws -> Bool)
        throws
    {
        let end = time.now + SimulatedTime.milliseconds(Self.stepMilliseconds)
        while time.now < end, !time.isSpinning {
            let isDone = try condition()
            if let text = simulation.monitor.violation ?? archive.problem {
                throw CheckFailure(text: text)
            }
            if isDone { return }
            time.run(until: time.now + SimulatedTime.milliseconds(pause))
        }
        let last = simulation.inspect(isDeep: true)
        let open = (last.violations + last.lostChunks.sorted() + last.unsettled).prefix(8)
        throw CheckFailure(
            text: "liveness: timed out until \(what): "
                + (open + [converter.lastFailure].compactMap { $0 }).joined(separator: "; "))
    }
}
