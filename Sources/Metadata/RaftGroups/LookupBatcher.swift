import NIOCore
import Synchronization

/// Collects the object look-ups that an event loop receives in one iteration and runs them as one
/// job, so that they share one wake-up of a reader thread, one read transaction, one wake-up of the
/// loop and one write to each socket. No look-up waits for others to arrive.
final class LookupBatcher<Query: Sendable>: Sendable {
    /// Queues a job on a reader thread; `false` if it is refused.
    typealias Offer = @Sendable (@escaping @Sendable () -> Void) -> Bool

    private struct Lookup: Sendable {
        let query: Query
        let done: ConsensusCompletion
    }

    private struct State {
        /// At most one batch for each event loop.
        var collected: [(loop: any EventLoop, batch: [Lookup])] = []
        /// The look-ups that are collected, queued or running.
        var count = 0
    }

    private let state = Mutex(State())
    private let offer: Offer
    private let read: @Sendable ([Query]) -> [ConsensusOutcome]

    /// - Parameter read: Returns one outcome for each query, in order.
    init(read: @escaping @Sendable ([Query]) -> [ConsensusOutcome], offer: @escaping Offer) {
        self.read = read
        self.offer = offer
    }

    /// Reads on a reader thread, then runs `done` on `loop`.
    func add(
        _ query: Query, on loop: any EventLoop, done: @escaping ConsensusCompletion
    ) {
        let lookup = Lookup(query: query, done: done)
        let position = state.withLock { state -> Int? in
            // The limit on queued reader jobs also bounds single look-ups here, although a whole
            // batch takes only one job.
            guard state.count < RaftHostLimits.readerJobsMax else { return nil }
            state.count += 1
            guard let slot = state.collected.firstIndex(where: { $0.loop === loop }) else {
                state.collected.append((loop, [lookup]))
                return 1
            }
            state.collected[slot].batch.append(lookup)
            return state.collected[slot].batch.count
        }
        guard let position else { return done(.overloaded) }
        if position == RaftHostLimits.lookupsPerBatchMax {
            submit(from: loop)
        } else if position == 1 {
            // Runs after the loop has handled its current I/O, which may add to the batch.
            loop.execute { self.submit(from: loop) }
        }
    }

    private func submit(from loop: any EventLoop) {
        let batch = state.withLock { state -> [Lookup]? in
            guard let slot = state.collected.firstIndex(where: { $0.loop === loop }) else {
                return nil
            }
            return state.collected.remove(at: slot).batch
        }
        guard let batch else { return }
        let isQueued = offer {
            let outcomes = self.read(batch.map { $0.query })
            loop.execute { self.finish(batch, outcomes) }
        }
        if !isQueued { finish(batch, batch.map { _ in .overloaded }) }
    }

    private func finish(_ batch: [Lookup], _ outcomes: [ConsensusOutcome]) {
        state.withLock { $0.count -= batch.count }
        for (lookup, outcome) in zip(batch, outcomes) { lookup.done(outcome) }
    }
}
