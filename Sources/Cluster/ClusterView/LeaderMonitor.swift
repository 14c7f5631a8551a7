import Core
import Foundation
import Messages
import NIOCore
import Synchronization
import Wire

/// Cancels a gateway's requests to a coordinator that has stopped responding, as soon as another
/// one leads their range, so that they are retried there. A leader that is merely busy gets no
/// request twice.
final class LeaderMonitor: NIOScheduledCallbackHandler, Sendable {
    struct Target: Equatable, Sendable {
        let range: RangeID
        let node: NodeID
    }

    private struct Waiting {
        let target: Target
        var requests: Int
        /// Checks since one of the requests last ended.
        var checks: Int = 0
    }

    private struct State {
        /// At most one for each range and coordinator.
        var waiting: [Waiting] = []
        var isScheduled: Bool = false
    }

    private let pool: WirePool
    private let hints: LeaderHints
    private let coordinators: @Sendable () -> [NodeID]
    private let state: Mutex<State> = Mutex(State())

    init(pool: WirePool, hints: LeaderHints, coordinators: @escaping @Sendable () -> [NodeID]) {
        self.pool = pool
        self.hints = hints
        self.coordinators = coordinators
    }

    /// The call must be tagged with the number of its range.
    func requestBegan(to target: Target) {
        let wasScheduled = state.withLock { state in
            if let index = state.waiting.firstIndex(where: { $0.target == target }) {
                state.waiting[index].requests += 1
            } else {
                state.waiting.append(Waiting(target: target, requests: 1))
            }
            return exchange(&state.isScheduled, with: true)
        }
        if !wasScheduled { schedule(on: pool.eventLoop) }
    }

    func requestEnded(to target: Target) {
        state.withLock { state in
            guard let index = state.waiting.firstIndex(where: { $0.target == target }) else {
                return
            }
            state.waiting[index].requests -= 1
            state.waiting[index].checks = 0
        }
    }

    func handleScheduledCallback(eventLoop: some EventLoop) {
        let waiting = state.withLock { state in
            state.waiting.removeAll { $0.requests == 0 }
            for index in state.waiting.indices { state.waiting[index].checks += 1 }
            state.isScheduled = !state.waiting.isEmpty
            return state.waiting
        }
        for entry in waiting where entry.checks >= ClusterViewLimits.leaderChecksBeforeProbe {
            probe(instead: entry.target)
        }
        if !waiting.isEmpty { schedule(on: eventLoop) }
    }

    private func schedule(on loop: some EventLoop) {
        // Fails only on a loop that has shut down, and has ended its calls.
        _ = try? loop.scheduleCallback(
            at: loop.now + ClusterViewLimits.leaderCheckInterval, handler: self)
    }

    /// Sends an empty query to the other coordinators. Only a leader responds with `done`, whatever
    /// the query finds.
    private func probe(instead target: Target) {
        let query =
            target.range == .system
            ? ByteBuffer(message: ProtoSystemQuery.with { $0.getBucket = .init() })
            : ByteBuffer(message: ProtoRangeQuery.with { $0.getObject = .init() })
        let request = ByteBuffer(
            message: ProtoQueryRequest.with {
                ($0.range, $0.query) = (target.range.rawValue, Data(query.readableBytesView))
            })
        let deadline = pool.now + ClusterViewLimits.leaderProbeDeadline
        for node in coordinators() where node != target.node {
            pool.call(.query, to: node, request, deadline: deadline) { [self] result in
                guard case .success(let reply) = result,
                    reply.decoded(as: ProtoQueryReply.self)?.status == .done
                else { return }
                hints[target.range] = node
                pool.cancelCalls(to: target.node, tagged: target.range.rawValue)
            }
        }
    }
}
