import Catalogue
import Core
import Dispatch
import Raft
import Synchronization
import Testing

@testable import Coordinator
@testable import RaftGroups

/// A store whose disk fails while others wait for it.
private final class FailingStore: CatalogueStore {
    enum Failure: Sendable { case apply, checkpoint }

    private let failure: Failure
    private let isEntered = DispatchSemaphore(value: 0)
    private let mayResume = DispatchSemaphore(value: 0)
    private let isFirst = Atomic(true)

    init(_ failure: Failure) { self.failure = failure }

    /// Holds the first batch until ``resume()``.
    func waitUntilEntered() { isEntered.wait() }
    func resume() { mayResume.signal() }

    var appliedIndex: UInt64 { 0 }
    var durableIndex: UInt64 { 0 }
    var featureVersion: Int { 1 }
    var byteCount: Int { 0 }
    var reusableBytes: Int { 0 }
    var note: [UInt8] { [] }

    func apply(
        _ entries: [CatalogueEntry], note: [UInt8]?
    ) throws(CatalogueError) -> [[UInt8]] {
        if isFirst.exchange(false, ordering: .relaxed) {
            isEntered.signal()
            mayResume.wait()
            if failure == .checkpoint { return entries.map { _ in [7] } }
        }
        throw .full(path: "a")
    }

    func checkpoint() throws(CatalogueError) -> UInt64 { throw .full(path: "a") }
    func runQuery(_ query: [UInt8]) throws(CatalogueError) -> [UInt8] { [] }
    func writeSnapshot(to path: String) throws(CatalogueError) -> CatalogueSnapshot {
        throw .full(path: path)
    }
    func install(snapshot path: String) throws(CatalogueError) -> CatalogueSnapshot {
        isEntered.signal()
        mayResume.wait()
        throw .full(path: path)
    }
    func close() {}
}

struct ApplyLaneTests {
    private func entry(_ index: UInt64) -> RaftEntry {
        RaftEntry(
            term: Term(rawValue: 1), index: LogIndex(rawValue: index), payload: .command([1]))
    }

    @Test(arguments: [FailingStore.Failure.apply, .checkpoint])
    fileprivate func `proposals that wait for a failing store get an uncertain outcome`(
        failure: FailingStore.Failure
    ) async throws {
        let store = FailingStore(failure)
        let inbox = HostInbox {}
        let lane = ApplyLane(
            range: RangeID(rawValue: 1), store: store,
            note: StoreNote(
                term: Term(rawValue: 1), membership: Membership(voters: [NodeID(high: 0, low: 1)])),
            inbox: inbox, observer: LeadershipRelay())
        let received = Mutex<[UInt64: [ConsensusOutcome]]>([:])
        let (reported, continuation) = AsyncStream.makeStream(
            of: Void.self, bufferingPolicy: .bufferingNewest(100))
        func submit(_ index: UInt64) {
            let item = ApplyLane.Item(entry: entry(index)) { outcome in
                received.withLock { $0[index, default: []].append(outcome) }
                continuation.yield()
            }
            lane.submit(.apply([item]))
        }
        submit(1)
        await onThread { store.waitUntilEntered() }
        // These wait while the first is applied, in one batch with a checkpoint between them.
        submit(2)
        lane.submit(.checkpoint)
        submit(3)
        lane.submit(.checkpoint)
        submit(4)
        store.resume()
        var responses = reported.makeAsyncIterator()
        for _ in 1...4 { await responses.next() }
        while !inbox.take().contains(where: { if case .failed = $0 { true } else { false } }) {
            try await Task.sleep(for: .milliseconds(1))
        }
        submit(5)
        await responses.next()
        await lane.end(isClosing: true)
        let outcomes = received.withLock { $0 }
        #expect(outcomes.keys.sorted() == [1, 2, 3, 4, 5])
        for (index, reported) in outcomes {
            let isApplied = failure == .checkpoint && index == 1
            #expect(reported == [isApplied ? .done([7]) : .uncertain], "entry \(index)")
        }
    }

    @Test(arguments: [false, true])
    func `a blocked batch counts as a stall, and a long installation does not`(installs: Bool) async
    {
        let store = FailingStore(.apply)
        let (range, term, node) = (RangeID(rawValue: 1), Term(rawValue: 1), NodeID(high: 0, low: 1))
        let members = Membership(voters: [node])
        let lane = ApplyLane(
            range: range, store: store, note: StoreNote(term: term, membership: members),
            inbox: HostInbox {}, observer: LeadershipRelay())
        let snapshot = ReceivedSnapshot(
            range: range, from: node, term: term,
            mark: SnapshotMark(position: entry(1).position, membership: members), path: "")
        lane.submit(
            installs ? .install(snapshot) : .apply([ApplyLane.Item(entry: entry(1)) { _ in }]))
        await onThread { store.waitUntilEntered() }
        #expect((lane.progress == nil) == installs)
        store.resume()
        await lane.end(isClosing: true)
    }

    /// Runs `body` on a dedicated thread, because it blocks on a semaphore.
    private func onThread(_ body: @escaping @Sendable () -> Void) async {
        let thread = DiskThread(name: "test", jobCountMax: 1)
        _ = try? await thread.run { body() }
        thread.stop()
    }
}
