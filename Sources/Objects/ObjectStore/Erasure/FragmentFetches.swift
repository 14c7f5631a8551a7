import Core
import Synchronization

/// Runs the fetches of one `FragmentPlan` concurrently and collects their outcomes for
/// `FragmentReader`. Thread-safe; one task waits for the outcomes.
final class FragmentFetches: HedgedFetch {
    enum Outcome: Equatable, Sendable {
        case complete
        case failed(ChunkFetchFailure)
        /// Abandoned as slow, because other fragments can replace it.
        case slow
        /// The bytes may have been spoiled in transit, which proves nothing about the fragment. The
        /// reader fetches them again with the node's checksums and TLS.
        case inconclusive
    }

    private struct State {
        /// In the order of the plan; `nil` while a fetch is pending.
        var outcomes: [Outcome?]
        var handles: [Int: any ChunkFetch] = [:]
        var abandoned: [Int] = []
        /// How long the last complete fetch took.
        var milliseconds: UInt64?
        var waiter: CheckedContinuation<Void, Never>?

        var pending: [Int] { outcomes.indices.filter { outcomes[$0] == nil } }
    }

    let plan: FragmentPlan
    let receivers: [FragmentReceiver]
    private let began: UInt64
    private let state: Mutex<State>

    /// - Parameter verifiesTags: The assembler verifies each block, so the nodes may skip their
    ///   checksums and TLS.
    init(
        _ plan: FragmentPlan, _ layout: StripeLayout, into assembler: SpanAssembler,
        _ reading: ChunkReadContext, verifiesTags: Bool
    ) {
        self.plan = plan
        receivers = plan.fetches.map {
            FragmentReceiver($0, layout, into: assembler, retains: !plan.targets.isEmpty)
        }
        began = reading.clocks.monotonic.milliseconds
        state = Mutex(State(outcomes: plan.fetches.map { $0.stripes.isEmpty ? .complete : nil }))
        let clocks = reading.clocks
        let monitor = reading.stragglers
        let ticket = monitor.add(self)
        for (index, receiver) in receivers.enumerated() where !receiver.fetch.stripes.isEmpty {
            let request = ChunkFetchRequest(
                chunk: assembler.span.chunk, slot: receiver.fetch.slot,
                blocks: receiver.fetch.stripes,
                deadline: MonotonicTime(milliseconds: began + ObjectStoreLimits.fetchTimeout),
                verifiesTags: verifiesTags
            ) { receiver.receive($0) }
            let handle = reading.chunks.fetch(request, from: receiver.fetch.node) { [self] reply in
                if finish(index, reply, now: clocks.monotonic) { monitor.remove(ticket) }
            }
            state.withLock { if $0.outcomes[index] == nil { $0.handles[index] = handle } }
        }
    }

    /// - Returns: Whether it was the last pending fetch.
    private func finish(_ index: Int, _ reply: ChunkFetchReply, now: MonotonicTime) -> Bool {
        let receiver = receivers[index]
        for piece in reply.pieces { receiver.receive(piece) }
        let failure: ChunkFetchFailure =
            receiver.isCorrupt
            ? .corrupt : reply.failure ?? .unreachable("fewer bytes than were asked for")
        let isComplete = receiver.isComplete
        let isInconclusive = reply.isInconclusive(hasWrongBlock: receiver.isCorrupt)
        let (isLast, waiter) = state.withLock { state in
            let isSlow = state.abandoned.contains(index) && !failure.isResponse
            state.outcomes[index] =
                if isComplete {
                    .complete
                } else if isSlow {
                    .slow
                } else {
                    isInconclusive ? .inconclusive : .failed(failure)
                }
            state.handles[index] = nil
            if isComplete { state.milliseconds = now.milliseconds - began }
            let isLast = !state.outcomes.contains(nil)
            return (isLast, isLast ? state.waiter.take() : nil)
        }
        waiter?.resume()
        return isLast
    }

    /// Waits for all fetches, and returns their outcomes in the order of the plan.
    func outcomes() async -> [Outcome] {
        await withTaskCancellationHandler {
            await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
                let isPending = state.withLock { state in
                    if state.outcomes.contains(nil) { state.waiter = continuation }
                    return state.waiter != nil
                }
                if !isPending { continuation.resume() }
            }
        } onCancel: {
            cancel()
        }
        return state.withLock { $0.outcomes.compactMap { $0 } }
    }

    func cancel() {
        let handles = state.withLock { state in state.pending.compactMap { state.handles[$0] } }
        for handle in handles { handle.cancel() }
    }

    /// Abandons fetches that take much longer than the others, if spare fragments can replace them.
    /// If all nodes are slow, there are too few spares, so the read adds no load.
    func abandonStragglers(usual _: UInt64, now: MonotonicTime) {
        let handles = state.withLock { state -> [any ChunkFetch] in
            let usual = state.milliseconds ?? ObjectStoreLimits.hedgeMin
            let limit = max(ObjectStoreLimits.hedgeMin, usual * ObjectStoreLimits.hedgeFactor)
            guard now.milliseconds >= began + limit,
                state.outcomes.count(where: { $0 != .complete }) <= plan.spareCount
            else { return [] }
            let late = state.pending.filter { plan.fetches[$0].isReplaceable }
            state.abandoned = late
            return late.compactMap { state.handles[$0] }
        }
        for handle in handles { handle.cancel() }
    }
}
