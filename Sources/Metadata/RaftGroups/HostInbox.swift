import Catalogue
import Core
import NIOCore
import Raft
import Synchronization

/// Called exactly once with the outcome of a proposal or query, on any thread. Must not block.
package typealias ConsensusCompletion = @Sendable (ConsensusOutcome) -> Void

/// A proposal or a query in flight.
struct HostRequest: Sendable {
    var range: RangeID
    var bytes: [UInt8]
    var deadline: NIODeadline
    /// When the request arrived, for latency metrics.
    var begun: NIODeadline
    var done: ConsensusCompletion
}

/// An input to the ``HostLoop``.
enum HostEvent: Sendable {
    case propose(HostRequest)
    case query(HostRequest)
    case messages([RangeMessage])
    case log(LogLane.Report)
    case applied(RangeID, ApplyLane.Report)
    case snapshotReceived(ReceivedSnapshot)
    /// A transfer has ended. `mark` is `nil` if no snapshot was created.
    case snapshotSent(RangeID, to: NodeID, mark: SnapshotMark?, isDelivered: Bool)
    /// Runs the closure on the loop. If the host ends first, the request is refused instead.
    case control(HostRequest, @Sendable (HostLoop) -> Void)
    /// The local replica cannot be read or snapshotted, so another node should lead.
    case damaged(RangeID, CatalogueError)
    /// The process must stop.
    case failed(RaftHostError)
}

/// A snapshot that has been fully received and stored at `path`.
struct ReceivedSnapshot: Hashable, Sendable {
    var range: RangeID
    var from: NodeID
    var term: Term
    /// The log position and membership at which the snapshot was taken.
    var mark: SnapshotMark
    var path: String
}

/// The thread-safe event queue of the ``HostLoop``. An event that finds the queue empty wakes the
/// loop, which then takes all queued events at once.
final class HostInbox: Sendable {
    private struct State {
        var events: [HostEvent] = []
        var requestCount = 0
        var messageBytes = 0
        var isClosed = false
    }

    private let state = Mutex(State())
    private let wakeUp: @Sendable () -> Void

    init(wakeUp: @escaping @Sendable () -> Void) { self.wakeUp = wakeUp }

    /// - Returns: `nil` if the request was queued, otherwise the refusal for its caller.
    func offer(request event: HostEvent) -> ConsensusOutcome? {
        var isFirst = false
        let refusal = state.withLock { state -> ConsensusOutcome? in
            // A closed host does not know the next leader.
            if state.isClosed { return .notLeader(nil) }
            guard state.requestCount < RaftHostLimits.requestsQueuedMax else { return .overloaded }
            state.requestCount += 1
            state.events.append(event)
            isFirst = state.events.count == 1
            return nil
        }
        if isFirst { wakeUp() }
        return refusal
    }

    /// Drops the messages and returns `false` if too many bytes are queued. Raft tolerates the
    /// loss.
    func offer(_ messages: [RangeMessage], bytes: Int) -> Bool {
        let outcome = state.withLock { state -> (isTaken: Bool, isFirst: Bool) in
            let isFull = state.messageBytes + bytes > RaftHostLimits.messageBytesQueuedMax
            guard !state.isClosed, !isFull else { return (false, false) }
            state.messageBytes += bytes
            state.events.append(.messages(messages))
            return (true, state.events.count == 1)
        }
        if outcome.isFirst { wakeUp() }
        return outcome.isTaken
    }

    /// Queues an event without a limit. Only for the results of work that the loop has started and
    /// for rare control events, which are bounded at their source.
    func post(_ event: HostEvent) {
        let isFirst = state.withLock { state -> Bool in
            guard !state.isClosed else { return false }
            state.events.append(event)
            return state.events.count == 1
        }
        if isFirst { wakeUp() }
    }

    /// Tells the loop of an error that casts doubt on the local replica, so that another member can
    /// take over. Other errors are ignored.
    func report(_ error: CatalogueError, of range: RangeID) {
        switch error {
        // SQLite found corruption, or the disk failed to read a page.
        case .damaged, .failed: post(.damaged(range, error))
        case .full, .gap, .foreign, .unknownSchema, .unsupportedFeatureVersion: break
        }
    }

    func take() -> [HostEvent] {
        state.withLock { state in
            var events: [HostEvent] = []
            swap(&events, &state.events)
            state.requestCount = 0
            state.messageBytes = 0
            return events
        }
    }

    /// Refuses all further events, and returns those that were queued.
    func close() -> [HostEvent] {
        state.withLock { $0.isClosed = true }
        return take()
    }
}
