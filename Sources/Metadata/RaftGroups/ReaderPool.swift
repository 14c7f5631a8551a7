import Catalogue
import Core
import NIOCore
import Synchronization

/// The threads that run queries on the groups' stores, which keeps blocking reads off the event
/// loops. Callers ensure linearizability first, by a leader lease or a read index.
final class ReaderPool: Sendable {
    /// A round-robin counter over the threads.
    private final class RoundRobin: Sendable {
        private let number = Atomic<Int>(0)

        func next(of count: Int) -> Int {
            Int(number.wrappingAdd(1, ordering: .relaxed).newValue.magnitude % UInt(count))
        }
    }

    private struct Lookup: Sendable {
        let query: [UInt8]
        let group: GroupHandle
        let deadline: NIODeadline
    }

    let threads: [DiskThread]
    private let eventLoop: any EventLoop
    private let inbox: HostInbox
    private let offerInTurn: LookupBatcher<Lookup>.Offer
    private let lookups: LookupBatcher<Lookup>

    /// - Parameter eventLoop: Supplies the clock for deadlines.
    init(count: Int, eventLoop: any EventLoop, inbox: HostInbox) {
        self.eventLoop = eventLoop
        self.inbox = inbox
        let threads = (0..<count).map {
            DiskThread(
                name: "read-\($0)", jobCountMax: RaftHostLimits.readerJobsMax / count)
        }
        self.threads = threads
        let turn = RoundRobin()
        offerInTurn = { threads[turn.next(of: count)].offer($0) }
        lookups = LookupBatcher(
            read: { Self.read($0, now: eventLoop.now, inbox: inbox) }, offer: offerInTurn)
    }

    /// Runs any query as a job of its own, and calls `done` on the reader thread.
    func execute(
        _ query: [UInt8], from group: GroupHandle, deadline: NIODeadline,
        done: @escaping ConsensusCompletion
    ) {
        let isQueued = offerInTurn { done(self.read(query, from: group, deadline: deadline)) }
        if !isQueued { done(.overloaded) }
    }

    /// Runs the look-up of one object that arrived on `loop`, batched by ``LookupBatcher``, and
    /// calls `done` on that loop.
    func lookUp(
        _ query: [UInt8], from group: GroupHandle, deadline: NIODeadline, on loop: any EventLoop,
        done: @escaping ConsensusCompletion
    ) {
        lookups.add(Lookup(query: query, group: group, deadline: deadline), on: loop, done: done)
    }

    /// Uses one read transaction for each range. It begins after all look-ups have arrived, so each
    /// is linearizable. Look-ups past their deadline get `overloaded`.
    private static func read(_ batch: [Lookup], now: NIODeadline, inbox: HostInbox)
        -> [ConsensusOutcome]
    {
        var outcomes: [ConsensusOutcome] = batch.map { _ in .overloaded }
        var rest = batch.indices.filter { batch[$0].deadline > now }
        while let group = rest.first.map({ batch[$0].group }) {
            let own = rest.filter { batch[$0].group === group }
            rest.removeAll { batch[$0].group === group }
            do throws(CatalogueError) {
                let responses = try group.store.runQuery(all: own.map { batch[$0].query })
                for (index, response) in zip(own, responses) { outcomes[index] = .done(response) }
            } catch {
                // One damaged page must not fail the look-ups that do not need it.
                for index in own { outcomes[index] = read(batch[index].query, group, inbox) }
            }
        }
        return outcomes
    }

    private func read(
        _ query: [UInt8], from group: GroupHandle, deadline: NIODeadline
    ) -> ConsensusOutcome {
        // The caller has timed out.
        guard deadline > eventLoop.now else { return .overloaded }
        return Self.read(query, group, inbox)
    }

    private static func read(
        _ query: [UInt8], _ group: GroupHandle, _ inbox: HostInbox
    ) -> ConsensusOutcome {
        do throws(CatalogueError) {
            return .done(try group.store.runQuery(query))
        } catch {
            inbox.report(error, of: group.range)
            // With other voters, the report moves leadership, so a retry may succeed.
            return error.isDamage && group.state.voters.count == 1 ? .damaged : .uncertain
        }
    }

    /// Runs other blocking disk work on the first reader thread.
    ///
    /// - Returns: `false` if the queue is full, in which case the job does not run.
    func offer(_ job: @escaping @Sendable () -> Void) -> Bool { threads[0].offer(job) }

    func stop() { for thread in threads { thread.stop() } }
}
