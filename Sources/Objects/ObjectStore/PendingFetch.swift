import Core
import NIOCore
import Synchronization

/// One fetch of blocks from one node, as a future. It starts when it is created, so that a reader
/// can prefetch, and its reply can be taken once.
final class PendingFetch: HedgedFetch {
    /// Makes a fetch hedged: `StragglerMonitor` abandons it if it is slow, and the reader then
    /// tries another copy.
    struct Hedge: Sendable {
        let monitor: StragglerMonitor
        let clocks: any Clocks
        let began: UInt64
        /// The round-trip time to this node or to its replacement, whichever is longer.
        let roundTripMilliseconds: @Sendable () -> UInt64
    }

    private enum State {
        case running
        case awaited(CheckedContinuation<ChunkFetchReply, Never>)
        case done(ChunkFetchReply)
        case taken
    }
    private let state = Mutex<(State, (any ChunkFetch)?)>((.running, nil))
    let node: NodeID
    let blocks: Range<Int>
    private let hedge: Hedge?
    private let abandoned = Atomic(false)

    var isAbandoned: Bool { abandoned.load(ordering: .acquiring) }

    init(
        _ request: ChunkFetchRequest, from node: NodeID, client: any ChunkClient,
        hedge: Hedge? = nil
    ) {
        self.hedge = hedge
        self.node = node
        self.blocks = request.blocks
        let ticket = hedge?.monitor.add(self)
        let fetch = client.fetch(request, from: node) { [self] reply in
            if let hedge = self.hedge, let ticket {
                let duration = hedge.clocks.monotonic.milliseconds - hedge.began
                hedge.monitor.remove(ticket, after: duration)
            }
            finished(reply)
        }
        state.withLock { $0.1 = fetch }
    }

    /// Cancels a hedged fetch that has taken several times the `usual` milliseconds of a fetch.
    func abandonStragglers(usual: UInt64, now: MonotonicTime) {
        guard let hedge, now.milliseconds >= hedge.began + ObjectStoreLimits.hedgeMin else {
            return
        }
        let limit = (usual + hedge.roundTripMilliseconds()) * ObjectStoreLimits.hedgeFactor
        guard now.milliseconds >= hedge.began + limit else { return }
        if !abandoned.exchange(true, ordering: .releasing) {
            hedge.monitor.slowNodes.noteLate(node, now: now)
            hedge.monitor.hedgeCount.add(1, ordering: .relaxed)
        }
        cancel()
    }

    private func finished(_ reply: ChunkFetchReply) {
        let waiter = state.withLock { state -> CheckedContinuation<ChunkFetchReply, Never>? in
            state.1 = nil
            switch state.0 {
            case .running:
                state.0 = .done(reply)
                return nil
            case .awaited(let waiter):
                state.0 = .taken
                return waiter
            case .done, .taken: return nil
            }
        }
        waiter?.resume(returning: reply)
    }

    /// Waits for the reply.
    ///
    /// - Returns: `nil` if the reply was already taken.
    func take() async -> ChunkFetchReply? {
        let early = state.withLock { state -> ChunkFetchReply?? in
            switch state.0 {
            case .running: return .none
            case .done(let reply):
                state.0 = .taken
                return .some(reply)
            case .awaited, .taken: return .some(nil)
            }
        }
        if let early { return early }
        return await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let reply = state.withLock { state -> ChunkFetchReply? in
                    if case .done(let reply) = state.0 {
                        state.0 = .taken
                        return reply
                    }
                    state.0 = .awaited(continuation)
                    return nil
                }
                if let reply { continuation.resume(returning: reply) }
            }
        } onCancel: {
            cancel()
        }
    }

    /// Cancels the fetch. A reply still arrives.
    func cancel() { state.withLock { $0.1 }?.cancel() }
}
