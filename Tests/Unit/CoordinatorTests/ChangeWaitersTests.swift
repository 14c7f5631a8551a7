import NIOCore
import NIOPosix
import Synchronization
import Testing

@testable import Coordinator
@testable import RaftGroups

@Suite struct ChangeWaitersTests {
    @Test("a long poll ends with a new revision, and when the coordinator stops")
    func waking() {
        let waiters = ChangeWaiters(revision: 1)
        let ended = Mutex<[String]>([])
        func poll(_ name: String, since: UInt64) {
            let loop = MultiThreadedEventLoopGroup.singleton.next()
            waiters.wait(since: since, until: .now() + .hours(1), on: loop) {
                ended.withLock { $0.append(name) }
            }
        }
        poll("first", since: 1)
        waiters.advance(to: 2)
        poll("second", since: 2)
        waiters.advance(to: 2)
        #expect(ended.withLock { $0 } == ["first"])
        waiters.close()
        poll("late", since: 2)
        #expect(ended.withLock { $0 } == ["first", "second", "late"])
    }
}
