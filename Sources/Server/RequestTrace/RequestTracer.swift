import AdminAPI
import Core
import Foundation
import HTTPServer
import Messages
import NIOCore
import Synchronization
import Wire

/// Records this gateway's requests while a listener polls for them. Thread-safe.
package final class RequestTracer: Sendable {
    let node: NodeID?
    let nodeName: String
    let clocks: any Clocks
    /// The sessions of this gateway. One whose listener has stalled outlasts its buffers.
    let sessions = Atomic<Int>(0)
    let isStopping = Atomic<Bool>(false)
    private let buffers = Mutex(TraceBuffers())
    private let hasBuffers = Atomic<Bool>(false)

    package init(node: ProtoNode, clocks: any Clocks) {
        (self.node, nodeName, self.clocks) = (NodeID(bytes: node.id), node.name, clocks)
    }

    package var isActive: Bool { hasBuffers.load(ordering: .relaxed) }

    /// - Parameter domain: `S3_DOMAIN`.
    package func record(_ exchange: Exchange, _ outcome: TraceOutcome, domain: String) {
        guard update({ $0.wants(outcome, now: $1) }) else { return }
        var record = TraceRecord(exchange, outcome, domain: domain)
        record.gateway = nodeName
        record.startedMilliseconds = clocks.wall.milliseconds - outcome.nanoseconds / 1_000_000
        update { buffers, _ in buffers.add(record, outcome) }
    }

    /// Ends the sessions, which would otherwise delay the shutdown.
    package func stop() { isStopping.store(true, ordering: .relaxed) }

    package func addRoute(to routes: inout WireRoutes) {
        routes.on(.trace) { [self] call in
            call.run { [self] in
                let poll = try JSONDecoder().decode(
                    TracePoll.self, from: Data($0.message.readableBytesView))
                $0.reply(ByteBuffer(bytes: try JSONEncoder().encode(take(poll))))
            }
        }
    }

    func take(_ poll: TracePoll) throws(WireFailure) -> TraceBatch {
        guard let batch = update({ $0.take(poll, now: $1) }) else {
            throw WireFailure(.overloaded, "too many traces are running")
        }
        return batch
    }

    func remove(_ listener: UInt64) {
        _ = update { $0.take(TracePoll(listener: listener), now: $1) }
    }

    private func update<Value: Sendable>(_ change: (inout TraceBuffers, UInt64) -> Value) -> Value {
        let now = clocks.monotonic.milliseconds
        return buffers.withLock { buffers in
            defer { hasBuffers.store(!buffers.isEmpty, ordering: .relaxed) }
            return change(&buffers, now)
        }
    }
}
