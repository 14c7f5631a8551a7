import Core
import NIOCore
import Synchronization
import Wire

/// Sends the object look-ups that an event loop makes in one iteration to their range's leader as
/// one call. No look-up waits for others to arrive.
///
/// It covers only the common case, in which the leader is known and responds at once. After
/// anything else it pauses, and look-ups go as ordinary queries, which search for the leader and
/// retry.
final class LookupSender: Sendable {
    private struct Batch {
        let loop: any EventLoop
        let range: RangeID
        let leader: NodeID
        var queries: [[UInt8]] = []
        var waiters: [UnsafeContinuation<[UInt8]?, Never>] = []
    }

    private struct State {
        var batches: [Batch] = []
        var pausedUntil = NIODeadline.distantPast
    }

    private let pool: WirePool
    private let mark: HighWaterMark?
    private let state = Mutex(State())

    init(pool: WirePool, mark: HighWaterMark?) {
        self.pool = pool
        self.mark = mark
    }

    /// - Returns: The response; `nil` if the caller must send an ordinary query.
    func lookUp(_ query: [UInt8], of range: RangeID, on leader: NodeID) async -> [UInt8]? {
        await withUnsafeContinuation { waiter in
            let loop = pool.eventLoop
            let now = loop.now
            let isFirst = state.withLock { state -> Bool? in
                guard now >= state.pausedUntil else { return nil }
                let isFirst = !state.batches.contains { $0.loop === loop }
                let open = state.batches.firstIndex {
                    $0.loop === loop && $0.range == range && $0.leader == leader
                        && $0.queries.count < LookupBatch.countMax
                }
                if open == nil {
                    state.batches.append(Batch(loop: loop, range: range, leader: leader))
                }
                let index = open ?? state.batches.count - 1
                state.batches[index].queries.append(query)
                state.batches[index].waiters.append(waiter)
                return isFirst
            }
            guard let isFirst else { return waiter.resume(returning: nil) }
            // Runs after the requests that are ready now, which may add to the batch.
            if isFirst { loop.execute { self.send(from: loop) } }
        }
    }

    private func send(from loop: any EventLoop) {
        let batches = state.withLock { state in
            defer { state.batches.removeAll { $0.loop === loop } }
            return state.batches.filter { $0.loop === loop }
        }
        for batch in batches {
            let request = LookupBatch(
                range: batch.range, seenIndex: mark?.index(of: batch.range) ?? 0,
                queries: batch.queries)
            pool.call(
                .lookups, to: batch.leader, request.message,
                deadline: loop.now + ClusterViewLimits.fastLookupTimeout
            ) { [waiters = batch.waiters] result in
                self.finish(waiters, (try? result.get()).flatMap(LookupBatch.items) ?? [], loop.now)
            }
        }
    }

    private func finish(
        _ waiters: [UnsafeContinuation<[UInt8]?, Never>], _ responses: [[UInt8]], _ now: NIODeadline
    ) {
        let isComplete = responses.count == waiters.count
        if !isComplete || responses.contains(where: \.isEmpty) {
            state.withLock { $0.pausedUntil = now + ClusterViewLimits.fastLookupPause }
        }
        for (index, waiter) in waiters.enumerated() {
            waiter.resume(
                returning: isComplete && !responses[index].isEmpty ? responses[index] : nil)
        }
    }
}
