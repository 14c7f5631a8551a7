import Core
import Synchronization

/// Admission control for a gateway's memory (`GATEWAY_MEMORY`). An operation reserves its buffers
/// up front. If they do not fit, it is queued for a short time and then rejected with SlowDown.
///
/// Part of the budget is reserved for small requests, which also have their own queue. Slow clients
/// with large bodies can therefore block only other large requests, however many of them there are.
package final class MemoryBudget: Sendable {
    private struct Waiter {
        let number: UInt64
        let bytes: Int
        let isLarge: Bool
        let deadline: MonotonicTime
        /// Resumed with `true` if the memory was granted.
        let continuation: CheckedContinuation<Bool, Never>
    }

    private struct State {
        let bytesMax: Int
        /// The limit for all large requests together.
        let largeBytesMax: Int
        var usedBytes = 0
        /// The part of `usedBytes` that large requests hold.
        var largeBytes = 0
        var smallQueue = FairQueue<Waiter>()
        var largeQueue = FairQueue<Waiter>()
        var nextNumber: UInt64 = 0
        var refusals: UInt64 = 0

        mutating func take(_ bytes: Int, isLarge: Bool) -> Bool {
            guard usedBytes + bytes <= bytesMax, !isLarge || largeBytes + bytes <= largeBytesMax
            else { return false }
            usedBytes += bytes
            if isLarge { largeBytes += bytes }
            return true
        }

        /// Takes the bytes only if the queue is empty, so that a new request never overtakes a
        /// waiter.
        mutating func takeIfNoWaiters(_ bytes: Int, isLarge: Bool) -> Bool {
            (isLarge ? largeQueue : smallQueue).isEmpty && take(bytes, isLarge: isLarge)
        }

        mutating func release(_ bytes: Int, isLarge: Bool) {
            usedBytes -= bytes
            if isLarge { largeBytes -= bytes }
        }

        /// Grants memory to the waiters at the head of each queue that fit, and returns them.
        mutating func admit() -> [Waiter] {
            var admitted: [Waiter] = []
            while let first = smallQueue.first, take(first.bytes, isLarge: false) {
                admitted.append(smallQueue.removeFirst())
            }
            while let first = largeQueue.first, take(first.bytes, isLarge: true) {
                admitted.append(largeQueue.removeFirst())
            }
            return admitted
        }

        /// Enqueues a waiter.
        ///
        /// - Returns: The waiter to reject: this one if it can never fit, or the last one of a full
        ///   queue.
        mutating func enqueue(_ waiter: Waiter, of client: QueueClient) -> Waiter? {
            guard waiter.bytes <= (waiter.isLarge ? largeBytesMax : bytesMax) else { return waiter }
            let countMax = ObjectStoreLimits.memoryWaitersMax
            guard waiter.isLarge else {
                return smallQueue.add(waiter, of: client, countMax: countMax)
            }
            return largeQueue.add(
                waiter, of: client,
                countMax: min(countMax, ProcessMemory.current.waitingRequestsMax))
        }

        /// Removes and returns the matching waiters.
        mutating func removeWaiters(where isLeaving: (Waiter) -> Bool) -> [Waiter] {
            smallQueue.remove(where: isLeaving) + largeQueue.remove(where: isLeaving)
        }
    }

    private let state: Mutex<State>
    private let clocks: any Clocks

    package init(bytesMax: Int, clocks: any Clocks) {
        precondition(bytesMax > 0)
        let share = bytesMax / ObjectStoreLimits.smallRequestDivisor
        state = Mutex(State(bytesMax: bytesMax, largeBytesMax: bytesMax - share))
        self.clocks = clocks
    }

    var usedBytes: Int { state.withLock { $0.usedBytes } }

    package var bytesMax: Int { state.withLock { $0.bytesMax } }
    package var largeBytesMax: Int { state.withLock { $0.largeBytesMax } }

    var waiterCount: Int { state.withLock { $0.smallQueue.count + $0.largeQueue.count } }

    var usage: MemoryUsage {
        state.withLock {
            MemoryUsage(
                usedBytes: $0.usedBytes, limitBytes: $0.bytesMax,
                waitingRequests: $0.smallQueue.count + $0.largeQueue.count, refusals: $0.refusals)
        }
    }

    /// More than half is in use: new readers fetch fewer blocks at a time.
    var isScarce: Bool { state.withLock { $0.usedBytes > $0.bytesMax / 2 } }

    /// Less than a quarter is in use: new readers of erasure-coded chunks fetch more blocks at a
    /// time.
    var isPlentiful: Bool { state.withLock { $0.usedBytes < $0.bytesMax / 4 } }

    /// Reserves memory, and waits if there is too little. A caller that holds a reservation must
    /// not request another, because such callers could all wait for each other.
    ///
    /// - Parameter isBrief: The caller releases most of it before waiting for any client, so it
    ///   counts as a small request.
    /// - Throws: ``ObjectStoreError/slowDown(_:)`` if the memory is not granted in time.
    package func reserve(
        _ bytes: Int, isBrief: Bool = false, for caller: Caller = Caller()
    ) async throws(ObjectStoreError) -> Reservation {
        let isLarge = !isBrief && bytes > ObjectStoreLimits.smallStreamBytesMax
        var share: Reservation?
        if let paced = caller.transfer {
            // An account with a bandwidth limit must first fit into its own share of the memory.
            // While memory is scarce, charge that share double, which leaves memory for more
            // accounts.
            share = try await paced.share.reserve(
                isScarce ? 2 * bytes : bytes, isLarge: isLarge, streamsMax: paced.streamsMax,
                timeout: paced.timeout, client: caller.client)
        }
        if let reservation = reserveNow(bytes, isLarge: isLarge, share: share) {
            return reservation
        }
        return try await reserveQueued(bytes, isLarge: isLarge, for: caller.client, share: share)
    }

    /// Reserves memory without waiting; `nil` if there is too little or others are queued.
    ///
    /// - Parameter share: A reservation from a ``MemoryShare``, which the result keeps alive.
    func reserveNow(_ bytes: Int, isLarge: Bool, share: Reservation? = nil) -> Reservation? {
        guard state.withLock({ $0.takeIfNoWaiters(bytes, isLarge: isLarge) }) else { return nil }
        return Reservation(budget: self, bytes: bytes, isLarge: isLarge, share: share)
    }

    /// Waits in the queue for memory. Unlike ``reserve(_:isBrief:for:)``, it does not charge an
    /// account's share.
    package func reserveQueued(
        _ bytes: Int, isLarge: Bool, for client: QueueClient, share: Reservation? = nil
    ) async throws(ObjectStoreError) -> Reservation {
        guard await waitForMemory(bytes, isLarge: isLarge, client: client) else {
            if !Task.isCancelled { state.withLock { $0.refusals += 1 } }
            throw .slowDown(.memoryInUse)
        }
        return Reservation(budget: self, bytes: bytes, isLarge: isLarge, share: share)
    }

    private func waitForMemory(_ bytes: Int, isLarge: Bool, client: QueueClient) async -> Bool {
        let number = state.withLock { state in
            state.nextNumber += 1
            return state.nextNumber
        }
        let deadline = clocks.monotonic.milliseconds + ObjectStoreLimits.memoryWaitTimeout
        return await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let waiter = Waiter(
                    number: number, bytes: bytes, isLarge: isLarge,
                    deadline: MonotonicTime(milliseconds: deadline), continuation: continuation)
                let (refused, admitted) = state.withLock { state in
                    // Memory may have been released since the caller's first attempt.
                    (state.enqueue(waiter, of: client), state.admit())
                }
                refused?.continuation.resume(returning: false)
                for waiter in admitted { waiter.continuation.resume(returning: true) }
                // The cancellation handler may have run before the waiter was enqueued.
                if Task.isCancelled { refuse { $0.number == number } }
            }
        } onCancel: {
            refuse { $0.number == number }
        }
    }

    /// Rejects the waiters whose deadline has passed. Call it a few times a second.
    func tick(now: MonotonicTime) { refuse { $0.deadline <= now } }

    private func refuse(where isRefused: (Waiter) -> Bool) {
        let (refused, admitted) = state.withLock { state in
            // The waiters behind the rejected ones may be small enough to fit.
            (state.removeWaiters(where: isRefused), state.admit())
        }
        for waiter in refused { waiter.continuation.resume(returning: false) }
        for waiter in admitted { waiter.continuation.resume(returning: true) }
    }

    private func release(_ bytes: Int, isLarge: Bool) {
        let admitted = state.withLock { state in
            state.release(bytes, isLarge: isLarge)
            return state.admit()
        }
        for waiter in admitted { waiter.continuation.resume(returning: true) }
    }

    /// Reserved memory, which returns to the budget when this object is released.
    package final class Reservation: Sendable {
        private let budget: MemoryBudget
        private let isLarge: Bool
        private let share: Reservation?
        private let held: Atomic<Int>
        package var bytes: Int { held.load(ordering: .relaxed) }

        fileprivate init(budget: MemoryBudget, bytes: Int, isLarge: Bool, share: Reservation?) {
            self.budget = budget
            self.share = share
            self.isLarge = isLarge
            held = Atomic(bytes)
        }

        /// Returns what exceeds `bytes` to the budget.
        package func shrink(to bytes: Int) {
            let (old, new) = held.min(bytes, ordering: .relaxed)
            budget.release(old - new, isLarge: isLarge)
        }

        deinit { budget.release(bytes, isLarge: isLarge) }
    }
}
