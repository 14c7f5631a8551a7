import AdminAPI
import ClusterView
import Core
import Foundation
import HTTPServer
import HTTPTypes
import NIOCore
import S3
import Synchronization
import Wire

/// One listener's trace of all gateways. Releasing it removes their buffers.
package final class TraceSession: Sendable {
    package typealias Format = @Sendable (TraceEvent) -> any Encodable

    private let tracer: RequestTracer
    private let pool: WirePool
    private let follower: ClusterFollower
    private let poll: TracePoll
    private let farewell: ByteBuffer
    /// The other gateways, and whether the last poll of each succeeded.
    private let isTraced = Mutex<[NodeID: Bool]>([:])

    package init(
        _ filter: TraceFilter, tracer: RequestTracer, pool: WirePool, follower: ClusterFollower
    ) throws {
        self.tracer = tracer
        self.pool = pool
        self.follower = follower
        poll = TracePoll(listener: .random(in: 0 ... .max), filter: filter)
        farewell = ByteBuffer(bytes: try JSONEncoder().encode(TracePoll(listener: poll.listener)))
        guard tracer.sessions.add(1, ordering: .relaxed).newValue <= TraceLimits.listenersMax,
            (try? tracer.take(poll)) != nil
        else {
            throw S3Error(
                .operationAborted,
                "\(TraceLimits.listenersMax) traces are running already. End one of them.")
        }
    }

    deinit {
        tracer.sessions.subtract(1, ordering: .relaxed)
        tracer.remove(poll.listener)
        // A buffer that this call misses expires.
        for node in isTraced.withLock({ Array($0.keys) }) {
            pool.call(.trace, to: node, farewell, deadline: pool.now + TraceLimits.pollTimeout) {
                _ in
            }
        }
    }

    /// Returns once all gateways record, so a listener misses no request after the response's head.
    ///
    /// - Parameter authorize: Throws once the listener has lost its right.
    package func reply(
        as format: @escaping Format, authorize: @escaping @Sendable () async throws -> Void
    ) async throws -> Reply {
        let first = try await peers.concurrentMap(TraceLimits.pollsAtOnce) {
            await self.events(of: $0, isStart: true)
        }
        var reply = Reply(
            200, fields: [.contentType: JSONLinesBody.mediaType, .cacheControl: "no-cache"])
        reply.fields[.accelBuffering] = "no"
        reply.isEndless = true
        reply.body = .stream { [self] write in
            func send(_ events: [TraceEvent]) async throws {
                let encoder = JSONEncoder()
                encoder.outputFormatting = .withoutEscapingSlashes
                var lines = ByteBuffer(string: events.isEmpty ? "\n" : "")
                for event in events {
                    lines.writeBytes(try encoder.encode(format(event)))
                    lines.writeString("\n")
                }
                try await write([lines])
            }
            do {
                try await send(first.flatMap { $0 })
                try await run(authorize, send)
            } catch let error as S3Error {
                try await send([TraceEvent(error: error.message.printable)])
            }
        }
        return reply
    }

    private func run(
        _ authorize: () async throws -> Void, _ send: ([TraceEvent]) async throws -> Void
    ) async throws {
        var written = tracer.clocks.monotonic.milliseconds
        while !tracer.isStopping.load(ordering: .relaxed) {
            try await tracer.clocks.sleep(for: TraceLimits.pollPause)
            guard let own = try? tracer.take(poll) else {
                throw S3Error(.operationAborted, "The trace stalled, and another took its place.")
            }
            var events = Self.events(in: own, of: tracer.nodeName)
            var rest = peers[...]
            repeat {
                let some = Array(rest.prefix(TraceLimits.pollsAtOnce))
                rest = rest.dropFirst(some.count)
                events += try await some.concurrentMap(some.count) { await self.events(of: $0) }
                    .joined()
                try await authorize()
                let now = tracer.clocks.monotonic.milliseconds
                if events.isEmpty, now - written < TraceLimits.keepAliveMilliseconds { continue }
                try await send(events.sorted { $0.order < $1.order })
                events = []
                written = now
            } while !rest.isEmpty
        }
        throw S3Error(.serviceUnavailable, "The gateway is shutting down.")
    }

    /// A gateway that has announced its shutdown still serves, so it is polled until that fails.
    private var peers: [ClusterState.Node] {
        let state = follower.state
        let live = Set(state.liveGateways.map(\.id))
        return isTraced.withLock { isTraced in
            isTraced = isTraced.filter { state.nodes[$0.key] != nil }
            return state.nodes(of: .gateway).filter {
                $0.id != tracer.node && (live.contains($0.id) || isTraced[$0.id] == true)
            }
        }
    }

    private func events(of node: ClusterState.Node, isStart: Bool = false) async -> [TraceEvent] {
        do {
            let reply = try await pool.call(
                .trace, to: node.id, ByteBuffer(bytes: try JSONEncoder().encode(poll)),
                deadline: pool.now + TraceLimits.pollTimeout)
            var batch = try JSONDecoder().decode(
                TraceBatch.self, from: Data(reply.readableBytesView))
            let wasTraced = isTraced.withLock { $0.updateValue(true, forKey: node.id) }
            batch.isFirst = !isStart && (batch.isFirst || wasTraced != true)
            return Self.events(in: batch, of: node.name)
        } catch {
            let wasTraced = isTraced.withLock { $0.updateValue(false, forKey: node.id) }
            let message =
                "not traced: the gateway is unreachable, busy or not upgraded (\(error))".printable
            return wasTraced == false ? [] : [.init(gap: TraceGap(gateway: node.name, message))]
        }
    }

    private static func events(in batch: TraceBatch, of gateway: String) -> [TraceEvent] {
        var events = batch.records.map { TraceEvent(request: $0) }
        if batch.isFirst {
            let message = "traced from now on: earlier requests may be missing"
            events.append(TraceEvent(gap: TraceGap(gateway: gateway, message)))
        }
        if batch.dropped > 0 {
            let message = "\(batch.dropped) records dropped: read faster, or use a filter"
            events.append(.init(gap: TraceGap(gateway: gateway, dropped: batch.dropped, message)))
        }
        return events
    }
}

extension TraceEvent {
    fileprivate var order: Int64 { request?.startedMilliseconds ?? .max }
}
