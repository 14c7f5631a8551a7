import NIOCore
import Synchronization

/// The long polls that wait for one range's change log (its queues of undelivered object changes)
/// to grow. The group's apply thread (``ApplyLane``) wakes them when that log's revision changes.
final class ChangeWaiters: Sendable {
    private struct Waiter {
        let timer: Scheduled<Void>
        let resume: @Sendable () -> Void
    }

    private struct State {
        var revision: UInt64
        var isClosed = false
        var lastID: UInt64 = 0
        var waiters: [UInt64: Waiter] = [:]
    }

    private static let countMax = 4_096

    private let state: Mutex<State>

    init(revision: UInt64) { state = Mutex(State(revision: revision)) }

    /// Calls `resume` exactly once: when the revision differs from `since`, or at the deadline. If
    /// `countMax` polls are already waiting, it is called immediately.
    func wait(
        since: UInt64, until deadline: NIODeadline, on loop: any EventLoop,
        resume: @escaping @Sendable () -> Void
    ) {
        let isWaiting = state.withLock { state in
            guard !state.isClosed, state.revision == since, state.waiters.count < Self.countMax
            else { return false }
            state.lastID += 1
            let timer = loop.scheduleTask(deadline: deadline) { [id = state.lastID] in
                self.expire(id)
            }
            state.waiters[state.lastID] = Waiter(timer: timer, resume: resume)
            return true
        }
        if !isWaiting { resume() }
    }

    func advance(to revision: UInt64) {
        let woken: [Waiter] = state.withLock { state in
            guard state.revision != revision else { return [] }
            defer {
                state.revision = revision
                state.waiters = [:]
            }
            return state.waiters.sorted { $0.key < $1.key }.map(\.value)
        }
        wake(woken)
    }

    /// Ends all current and future polls, so that they move to the next leader and do not delay
    /// shutdown.
    func close() {
        let woken: [Waiter] = state.withLock { state in
            defer {
                state.isClosed = true
                state.waiters = [:]
            }
            return state.waiters.sorted { $0.key < $1.key }.map(\.value)
        }
        wake(woken)
    }

    private func wake(_ waiters: [Waiter]) {
        for waiter in waiters {
            waiter.timer.cancel()
            waiter.resume()
        }
    }

    private func expire(_ id: UInt64) {
        state.withLock { $0.waiters.removeValue(forKey: id) }?.resume()
    }
}
