import Core
import Messages
import ObjectStore

/// One ``UndoClient`` for each kind of bucket.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
final class UndoWorkload: Workload, @unchecked Sendable {
    let time: SimulatedTime
    let clocks: SimulatedClocks
    let monitor: ClusterMonitor
    let operatorClient: OperatorClient
    let windowMilliseconds: Int64
    var runningCount: Int = 0
    /// By kind of event, for the report.
    var counts: [String: Int] = [:]
    private var clients: [UndoClient] = []
    private var isStopped: Bool = false

    init(_ simulation: ClusterSimulation) {
        (time, monitor) = (simulation.time, simulation.monitor)
        clocks = SimulatedClocks(time)
        operatorClient = OperatorClient(nodes: simulation.nodes)
        windowMilliseconds = simulation.scenario.settings.undoWindowMilliseconds
    }

    var summary: String {
        counts.sorted { $0.key < $1.key }.map { "\($0.key): \($0.value)" }.joined(separator: ", ")
    }

    func prepare() async {
        while operatorClient.newestState?.undoWindowMilliseconds != windowMilliseconds {
            await sleep(100...100)
        }
        clients = UndoClient.Kind.allCases.map { UndoClient($0, self) }
        await forEachClient { try await $0.startBucket() }
    }

    func start(for milliseconds: Int) {
        spawn { [self] in
            await forEachClient { [self] in
                while !isStopped {
                    await sleep(1...300)
                    try await $0.step()
                }
            }
        }
    }

    func stop() { isStopped = true }

    /// Keeps the histories while the cluster settles, so that their chunks must be repaired too.
    func finish() async {
        await forEachClient {
            try await $0.setWindow(UndoWindow.defaultMilliseconds)
            for _ in 0..<8 { try await $0.step() }
        }
    }

    /// Rewinds after the power cut, and then lets the histories expire.
    func readAll() async {
        await forEachClient {
            try await $0.compareAll()
            for _ in 0..<3 { try await $0.undo(isRewind: true) }
            try await $0.setWindow(nil)
        }
        if counts["rewinds"] == nil { monitor.failed("coverage: no rewind changed a key") }
    }

    private func forEachClient(_ body: @escaping @Sendable (UndoClient) async throws -> Void) async
    {
        await withTaskGroup(of: Void.self) { group in
            for client in clients {
                group.addTask { [monitor] in
                    do { try await body(client) } catch {
                        let text: String = (error as? UndoClient.Failure)?.text ?? "\(error)"
                        monitor.failed("\(client.bucket.name): \(text)")
                    }
                }
            }
        }
    }
}
