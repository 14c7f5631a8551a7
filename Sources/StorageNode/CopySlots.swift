import Core
import Synchronization

/// A bound on how many copies run at once; who comes later waits in line. The line itself is
/// bounded by the calls that are served at once.
package final class CopySlots: Sendable {
    private struct State {
        var free: Int
        var waiters: [CheckedContinuation<Void, Never>] = []
    }

    private let state: Mutex<State>
    private let count = StorageNodeLimits.copiesAtOnce

    package init() { state = Mutex(State(free: count)) }

    var takenCount: Int { count - state.withLock { $0.free } }

    func take() async {
        await withCheckedContinuation { continuation in
            let isFree = state.withLock { state in
                guard state.free > 0 else {
                    state.waiters.append(continuation)
                    return false
                }
                state.free -= 1
                return true
            }
            if isFree { continuation.resume() }
        }
    }

    func give() {
        let next = state.withLock { state -> CheckedContinuation<Void, Never>? in
            if state.waiters.isEmpty || Mutation.isOn(.copyWakesNobody) {
                state.free += 1
                return nil
            }
            return state.waiters.removeFirst()
        }
        next?.resume()
    }
}
