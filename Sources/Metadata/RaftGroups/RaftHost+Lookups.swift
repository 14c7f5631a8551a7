import Core
import Messages
import NIOCore
import Synchronization
import Wire

/// The fast paths for a gateway's look-ups of objects: within the process, and in batches. They
/// respond only while this node holds the leader's read lease. Otherwise the gateway sends an
/// ordinary query.
extension RaftHost {
    /// The responses of one batch, as they arrive.
    private final class Responses: Sendable {
        let state: Mutex<(list: [[UInt8]], missingCount: Int)>

        init(count: Int) { state = Mutex((Array(repeating: [], count: count), count)) }
    }

    func lookUp(
        _ query: [UInt8], of range: RangeID, seenIndex: UInt64, deadline: NIODeadline,
        on loop: any EventLoop, done: @escaping @Sendable ([UInt8]?) -> Void
    ) {
        guard let handle = handles[range], refusal(of: range, seenIndex: seenIndex) == nil,
            handle.fence.isOpen({ clocks.monotonic })
        else { return done(nil) }
        counters.readUsedLease()
        readers.lookUp(query, from: handle, deadline: deadline, on: loop) { outcome in
            if case .done(let response) = outcome { done(response) } else { done(nil) }
        }
    }

    /// Serves `catalogue.lookups`.
    func lookUp(_ call: ServerCall) {
        guard let batch = LookupBatch(call.message), batch.range != .system,
            batch.queries.allSatisfy(Self.isLookup)
        else {
            return call.fail(WireFailure(.badRequest, "a batch holds only look-ups of objects"))
        }
        let responses = Responses(count: batch.queries.count)
        for (index, query) in batch.queries.enumerated() {
            lookUp(
                query, of: batch.range, seenIndex: batch.seenIndex, deadline: call.deadline,
                on: call.eventLoop
            ) { response in
                let all = responses.state.withLock { state in
                    state.list[index] = response ?? []
                    state.missingCount -= 1
                    return state.missingCount == 0 ? state.list : nil
                }
                if let all { call.reply(LookupBatch.list(all)) }
            }
        }
    }

    private static func isLookup(_ query: [UInt8]) -> Bool {
        if case .getObject = (try? ProtoRangeQuery(serializedBytes: query))?.kind {
            true
        } else {
            false
        }
    }
}
