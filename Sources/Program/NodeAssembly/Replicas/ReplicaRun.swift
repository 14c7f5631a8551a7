import Coordinator
import Core
import ServiceLifecycle
import Synchronization

/// The coordinator on one disk, from opening it until it stops or is abandoned.
///
/// Its task is unstructured, because nothing may wait for a disk that hangs. No member blocks.
final class ReplicaRun: Sendable {
    enum Source: Sendable {
        case open(NodeBase)
        case found(NodeID?)
        /// On the file system with this device number. It fails if either is unknown by now.
        case new(ClusterID?, device: UInt64?)
    }

    private struct State {
        var task: Task<Void, Never>?
        var directory: DataDirectory?
        var probe: DiskProbe?
        var result: Result<Void, any Error>?
    }

    private static let readyPause: Duration = .seconds(1)

    let place: String
    let path: String
    private let site: ReplicaSite
    private let startedAt: UInt64
    private let state: Mutex<State> = Mutex(State())

    /// The task inherits the caller's graceful shutdown.
    init(_ source: Source, at path: String, in place: String, of site: ReplicaSite) {
        self.place = place
        self.path = path
        self.site = site
        startedAt = site.host.clocks.monotonic.milliseconds
        let task = Task(executorPreference: DiskExecutor()) { [self] in
            let result: Result<Void, any Error>
            do { result = .success(try await run(source)) } catch {
                result = .failure(DirectoryFault.explain(error, in: path))
            }
            state.withLock { $0.result = result }
        }
        state.withLock { $0.task = task }
    }

    /// `nil` until its directory is open. It changes when the replica rejoins.
    var node: NodeID? { state.withLock { $0.directory }?.identity.node }
    var coordinator: Coordinator? { node.flatMap(site.shared.coordinator) }
    /// Set once it has closed its files.
    var result: Result<Void, any Error>? { state.withLock { $0.result } }

    /// Why it must be abandoned although it still runs.
    func fault(now: UInt64) -> DiskProblem? {
        guard let probe = state.withLock({ $0.probe }) else {
            return now >= startedAt + DiskProbe.timeoutMilliseconds ? .unresponsive : nil
        }
        return probe.fault.map { DiskProblem("it \($0)") }
    }

    /// Ends its heartbeats and fails its calls at once, without waiting for the disk.
    func disconnect() async {
        state.withLock { $0.task }?.cancel()
        guard let base = node.flatMap(site.shared.removeCoordinator) else { return }
        await base.server.shutdown(deadline: .now())
        await base.pool.shutdown()
    }

    // MARK: On the disk's own thread

    private func run(_ source: Source) async throws {
        let base: NodeBase = try open(source)
        defer { base.directory.release() }
        let probe = DiskProbe(base.directory, name: "node.json.check", clocks: base.clocks)
        state.withLock { ($0.directory, $0.probe) = (base.directory, probe) }
        try await withThrowingTaskGroup(of: Void.self) { tasks in
            defer { tasks.cancelAll() }
            tasks.addTask(executorPreference: globalConcurrentExecutor) { await probe.run() }
            tasks.addTask { try await self.updateNodeFiles(base) }
            do {
                if base.directory.identity.cluster != nil, Rejoin.incarnation(at: path) == nil {
                    try await adopt(base)
                }
                try site.lineages.admit(path, incarnation: Rejoin.incarnation(at: path))
                try await CoordinatorRestarts.run(base)
            } catch {
                await base.pool.shutdown()
                throw error
            }
        }
    }

    private func open(_ source: Source) throws -> NodeBase {
        // Opening would create the directory in an empty mount point.
        let gone = DiskProblem("it was unmounted or replaced")
        switch source {
        case .open(let base): return base
        case .found(let node):
            if try DataDirectory.read(path)?.node != node || node == nil { throw gone }
        case .new(let cluster, let device):
            if cluster == nil || device == nil || Container.device(of: place) != device {
                throw gone
            }
        }
        var random = SystemRandomNumberGenerator()
        let directory = try DataDirectory.open(path: path, role: .coordinator, using: &random)
        if case .new(let cluster?, _) = source { try directory.join(cluster) }
        return try site.base(on: directory, in: place)
    }

    /// A replica joins only once the node could start from its disk.
    private func adopt(_ base: NodeBase) async throws {
        try site.copyNodeFiles(to: place, replaces: false)
        // These connections announce no incarnation, so they are of no use afterwards.
        let probing: NodeBase = try base.renewed()
        do {
            let proposal: FormationProposal = try await cancelWhenGracefulShutdown {
                try await CoordinatorRestarts.awaitQuorum(
                    probing, for: 0,
                    or: DiskProblem("\(self.path)/formation.json is missing or damaged"))
            }
            try Rejoin(base.directory).adopt(proposal)
        } catch {
            await probing.pool.shutdown()
            throw error
        }
        await probing.pool.shutdown()
    }

    private func updateNodeFiles(_ base: NodeBase) async throws {
        while await site.shared.checks.ready() != nil {
            try await base.clocks.tick(every: Self.readyPause)
        }
        do { try site.copyNodeFiles(to: place, replaces: true) } catch {
            base.logger.warning("cannot keep a copy of a secret", metadata: ["error": "\(error)"])
        }
    }
}
