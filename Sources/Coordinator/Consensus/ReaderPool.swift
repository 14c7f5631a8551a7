import Catalogue
import Core
import NIOCore
import Synchronization

/// The threads that answer questions from the state machines.
final class ReaderPool: Sendable {
    private final class Turn: Sendable {
        private let number = Atomic<Int>(0)

        func next(of count: Int) -> Int {
            Int(number.wrappingAdd(1, ordering: .relaxed).newValue.magnitude % UInt(count))
        }
    }

    let threads: [DiskThread]
    private let eventLoop: any EventLoop
    private let inbox: HostInbox
    private let offerInTurn: LookupBatcher.Offer
    private let lookups: LookupBatcher

    /// - Parameter eventLoop: By its clock deadlines pass.
    init(count: Int, eventLoop: any EventLoop, inbox: HostInbox) {
        self.eventLoop = eventLoop
        self.inbox = inbox
        let threads = (0..<count).map {
            DiskThread(
                name: "read-\($0)", jobCountMax: RaftHostLimits.readerJobsMax / count)
        }
        self.threads = threads
        let turn = Turn()
        offerInTurn = { threads[turn.next(of: count)].offer($0) }
        lookups = LookupBatcher(offer: offerInTurn)
    }

    func answer(
        _ query: [UInt8], from group: GroupHandle, deadline: NIODeadline,
        done: @escaping ConsensusCompletion
    ) {
        let isQueued = offerInTurn { done(self.read(query, from: group, deadline: deadline)) }
        if !isQueued { done(.overloaded) }
    }

    /// The same for the look-up of one object that arrived on `loop`: see ``LookupBatcher``.
    func lookUp(
        _ query: [UInt8], from group: GroupHandle, deadline: NIODeadline, on loop: any EventLoop,
        done: @escaping ConsensusCompletion
    ) {
        lookups.add(
            on: loop, read: { self.read(query, from: group, deadline: deadline) }, done: done)
    }

    private func read(
        _ query: [UInt8], from group: GroupHandle, deadline: NIODeadline
    ) -> ConsensusOutcome {
        // The caller has timed out.
        guard deadline > eventLoop.now else { return .overloaded }
        do throws(CatalogueError) {
            return .done(try group.store.answer(query))
        } catch {
            inbox.report(error, of: group.range)
            return .uncertain
        }
    }

    /// Runs what blocks on the disk.
    ///
    /// - Returns: `false` where too much waits: it is left out.
    func offer(_ job: @escaping @Sendable () -> Void) -> Bool { threads[0].offer(job) }

    func stop() { for thread in threads { thread.stop() } }
}
