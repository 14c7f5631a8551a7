import Raft
import Testing

@testable import Coordinator
@testable import RaftGroups

@Suite struct FollowerBacklogTests {
    private func item(_ index: Int, bytes: Int = 1) -> ApplyLane.Item {
        let entry = RaftEntry(
            term: Term(rawValue: 1), index: LogIndex(rawValue: UInt64(index)),
            payload: .command([UInt8](repeating: 0, count: bytes)))
        return ApplyLane.Item(entry: entry, done: nil)
    }

    @Test func aFullBatchIsDueAndKeepsItsOrder() {
        var backlog = FollowerBacklog()
        for index in 1...FollowerBacklog.entriesMax {
            #expect(!backlog.isDue)
            backlog.add([item(index)])
        }
        #expect(backlog.isDue)
        let taken = backlog.take().map { Int($0.entry.index.rawValue) }
        #expect(taken == Array(1...FollowerBacklog.entriesMax))
        #expect(backlog.isEmpty && !backlog.isDue)
    }

    @Test func aLargeEntryIsDueAtOnce() {
        var backlog = FollowerBacklog()
        backlog.add([item(1, bytes: FollowerBacklog.bytesMax)])
        #expect(backlog.isDue)
    }

    @Test func aProposerDoesNotWait() {
        var backlog = FollowerBacklog()
        backlog.add([ApplyLane.Item(entry: item(1).entry, done: { _ in })])
        backlog.add([item(2)])
        #expect(backlog.isDue)
    }
}
