import Core
import Synchronization

/// Bounds how many copies run at once; later ones wait in a queue, which is itself bounded by the
/// calls that are served at once. Last copies have slots of their own.
package final class CopySlots: Sendable {
    private struct Pool {
        let count: Int
        var taken = 0
        var waiters: [CheckedContinuation<Void, Never>] = []
    }

    private let other: Mutex<Pool>
    private let lastCopy: Mutex<Pool>

    /// - Parameter divisor: Lowers the limits, for a process with many disks.
    package init(divisor: Int = 1) {
        other = Mutex(Pool(count: max(1, CopyLimits.copiesAtOnce / divisor)))
        lastCopy = Mutex(Pool(count: max(1, CopyLimits.lastCopySlots / divisor)))
    }

    var takenCount: Int { with(.other) { $0.taken } + with(.lastCopy) { $0.taken } }

    private func with<Value: Sendable>(
        _ kind: RepairPacer.Class, _ body: (inout Pool) -> Value
    ) -> Value {
        kind == .lastCopy ? lastCopy.withLock { body(&$0) } : other.withLock { body(&$0) }
    }

    func take(_ kind: RepairPacer.Class = .other) async {
        await withCheckedContinuation { continuation in
            let isFree = with(kind) { pool in
                guard pool.taken < pool.count else {
                    pool.waiters.append(continuation)
                    return false
                }
                pool.taken += 1
                return true
            }
            if isFree { continuation.resume() }
        }
    }

    func give(_ kind: RepairPacer.Class = .other) {
        let next = with(kind) { pool -> CheckedContinuation<Void, Never>? in
            if pool.waiters.isEmpty || Mutation.isOn(.copyWakesNobody) {
                pool.taken -= 1
                return nil
            }
            return pool.waiters.removeFirst()
        }
        next?.resume()
    }
}
