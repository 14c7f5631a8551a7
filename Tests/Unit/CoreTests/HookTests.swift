import Core
import Foundation
import Synchronization
import Testing

@Suite struct HookTests {
    @Test func `repeated calls do not deepen the stack`() {
        let depths = Mutex<Set<Int>>([])
        let hook = Hook<Int>()
        hook.set { _ in
            let depth = Thread.callStackReturnAddresses.count
            depths.withLock { _ = $0.insert(depth) }
        }
        for event in 0..<10 { hook.callback?(event) }
        #expect(depths.withLock { $0.count } == 1)
    }
}
