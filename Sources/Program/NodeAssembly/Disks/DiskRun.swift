import ClusterView
import Core
import NIOCore
import NodeConfiguration
import StorageNode
import Synchronization
import Wire

/// The storage node on one disk, from opening it until it stops or is taken out of service.
///
/// Its task is unstructured, because nothing may wait for a disk that hangs. No member blocks.
final class DiskRun: Sendable {
    struct Parts: Sendable {
        let base: NodeBase
        let node: StorageNode
        let catchUp: CatchUp
    }

    private struct State {
        var task: Task<Void, Never>?
        var node: NodeID?
        var probe: DiskProbe?
        var parts: Parts?
        var result: Result<Void, any Error>?
    }

    let facts: DiskFacts
    /// Monotonic milliseconds.
    let startedAt: UInt64
    private let state: Mutex<State>
    private let departures = AsyncStream<String>.makeStream(bufferingPolicy: .bufferingNewest(1))

    init(_ facts: DiskFacts, now: UInt64) {
        self.facts = facts
        startedAt = now
        state = Mutex(State(node: facts.identity?.node))
    }

    /// `nil` until a blank disk has its identity.
    var node: NodeID? { state.withLock { $0.node } }
    /// `nil` before the node runs, and afterwards.
    var parts: Parts? { state.withLock { $0.parts } }
    /// Set once it has closed its files.
    var result: Result<Void, any Error>? { state.withLock { $0.result } }

    /// Probes the disk on the probe's own thread.
    func probe() { state.withLock { $0.probe }?.begin() }

    /// Why the disk must be taken out although its node still runs.
    func fault(now: UInt64) -> DiskProblem? {
        guard let probe = state.withLock({ $0.probe }) else {
            return now >= startedAt + DiskProbe.timeoutMilliseconds ? .unresponsive : nil
        }
        return probe.fault.map { DiskProblem("it \($0)") }
    }

    func unreadiness() async -> String? {
        guard let node = parts?.node, node.isOpen else { return "it is still being opened" }
        return await node.unreadiness()
    }

    func depart(_ reason: String) { departures.continuation.yield(reason) }

    /// The task inherits the caller's graceful shutdown.
    func start(in disks: DiskSet) {
        let task = Task(executorPreference: DiskExecutor()) { [self] in
            let result: Result<Void, any Error>
            do { result = .success(try await run(in: disks)) } catch {
                result = .failure(DirectoryFault.explain(error, in: facts.path))
            }
            state.withLock { $0.result = result }
        }
        state.withLock { $0.task = task }
    }

    /// Ends its heartbeats and fails its calls at once, without waiting for the disk.
    func disconnect() async {
        state.withLock { $0.task }?.cancel()
        guard let base = parts?.base else { return }
        await base.server.shutdown(deadline: .now())
        await base.pool.shutdown()
    }

    // MARK: On the disk's own thread

    private func run(in disks: DiskSet) async throws {
        guard Container.device(of: MinIOService.drive(of: facts.path)) == facts.device else {
            throw DiskProblem("it was unmounted while it was being opened")
        }
        var random = SystemRandomNumberGenerator()
        let directory = try DataDirectory.open(
            path: facts.directory ?? facts.newDirectory(), role: .storage, using: &random)
        defer { directory.release() }
        let probe = DiskProbe(directory, clocks: disks.host.clocks)
        state.withLock { ($0.node, $0.probe) = (directory.identity.node, probe) }
        try Task.checkCancellation()
        let base = try NodeBase(
            disks.host.host(ofDisk: facts.path, in: directory), directory: directory,
            shared: disks.shared)
        if disks.savesZone { AutomaticZone.save(base.configuration.zone, for: base) }
        let node = disks.makeNode(for: facts, on: base)
        probe.skipProbes { [weak node] in node?.takesProbe() ?? true }
        var failure: (any Error)?
        do {
            try await CloneCheck(base: base).guarding {
                try await serve(Parts(base: base, node: node, catchUp: CatchUp(node)))
            }
        } catch {
            failure = error
        }
        await base.server.shutdown(deadline: failure == nil ? .now() + NodeBase.drainTime : .now())
        await base.pool.shutdown()
        state.withLock { $0.parts = nil }
        node.releaseFiles()
        if let failure { throw failure }
    }

    private func serve(_ parts: Parts) async throws {
        state.withLock { $0.parts = parts }
        try Task.checkCancellation()
        try await withThrowingTaskGroup(of: Void.self) { tasks in
            defer { tasks.cancelAll() }
            tasks.addTask { await parts.base.certificateController?.run() }
            tasks.addTask { try await parts.catchUp.run() }
            tasks.addTask {
                for await reason in self.departures.stream { parts.node.depart(reason) }
            }
            try await parts.node.run()
        }
    }
}
