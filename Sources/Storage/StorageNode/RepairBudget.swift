import Core
import Synchronization

/// Limits the bandwidth that this node spends on repair and rebalancing, as source and destination
/// together, and keeps the statistics of that traffic. It adds locking, the clock and sleeping to
/// ``RepairPacer``, which computes the schedule.
package final class RepairBudget: Sendable {
    package struct Statistics: Sendable, Equatable {
        package var receivedBytes: UInt64 = 0
        package var receivedChunks: UInt64 = 0
        /// The received chunks that were reconstructed from other fragments.
        package var reconstructedFragments: UInt64 = 0
        package var sentBytes: UInt64 = 0
        /// Chunks that a partition's move left behind, because no source had a readable copy.
        package var uncopiedChunks: UInt64 = 0
        /// Summed over transfers, which wait in parallel.
        package var throttledMilliseconds: UInt64 = 0
        /// Partitions that are being copied here, and their remaining chunks.
        package var pulls = 0
        package var pullChunks = 0
        /// The backlog of this node's own repair, after its disk has lost copies.
        package var localBacklogChunks = 0
        package var localBacklogBytes = 0
        package var receivedBytesPerSecond: UInt64 = 0
        package var limitBytesPerSecond = 0
        /// The limit after its reduction for client load.
        package var allowedBytesPerSecond = 0
    }

    /// The rate limit (`REPAIR_RATE`). The disks of a process share one, as they share its network
    /// link.
    package final class Rate: Sendable {
        fileprivate let pacer: Mutex<RepairPacer>

        package init(bytesPerSecond: Int) {
            pacer = Mutex(RepairPacer(bytesPerSecond: bytesPerSecond))
        }
    }

    private struct State {
        var statistics = Statistics()
        /// Bytes received, by second.
        var recent: [UInt64: UInt64] = [:]
    }

    private let clocks: any Clocks
    private let rate: Rate
    private let state = Mutex(State())
    /// The pacer's tick (0.1 s interval) of the last client request. Only the first request in a
    /// tick takes the lock.
    private let clientTick = Atomic(-1)

    init(bytesPerSecond: Int, clocks: any Clocks, sharing shared: Rate? = nil) {
        self.clocks = clocks
        rate = shared ?? Rate(bytesPerSecond: bytesPerSecond)
    }

    private var now: Double { Double(clocks.monotonic.milliseconds) / 1000 }

    /// Records a client's read or write. Client load slows repair down.
    func noteClient() {
        let now = now
        let tick = RepairPacer.tick(now)
        guard clientTick.load(ordering: .relaxed) != tick else { return }
        clientTick.store(tick, ordering: .relaxed)
        rate.pacer.withLock { $0.noteClient(now: now) }
    }

    /// Reserves the time for transferring `bytes`. Pace the transfer with ``wait(until:of:)``.
    ///
    /// - Parameter limit: Seconds within which the transfer must end, whatever the rate.
    func reserve(
        _ bytes: Int, _ kind: RepairPacer.Class, within limit: Double = .infinity
    ) -> RepairPacer.Reservation {
        let now = now
        return rate.pacer.withLock { $0.reserve(bytes, kind, now: now, within: limit) }
    }

    /// Call once when the transfer has ended, whether or not it succeeded.
    func release(_ reservation: RepairPacer.Reservation) {
        let now = now
        rate.pacer.withLock { $0.release(reservation, now: now) }
    }

    /// The time until the schedule allows `fraction` of the chunk to have been transferred.
    func milliseconds(until fraction: Double, of reservation: RepairPacer.Reservation) -> UInt64 {
        UInt64(max(0, (reservation.due(fraction) - now) * 1000).rounded(.up))
    }

    /// Sleeps until the schedule allows `fraction` of the chunk to have been transferred.
    ///
    /// - Throws: `CancellationError`.
    func wait(until fraction: Double, of reservation: RepairPacer.Reservation) async throws {
        let pause = milliseconds(until: fraction, of: reservation)
        guard pause > 0 else { return }
        try await clocks.sleep(for: .milliseconds(pause))
        count { $0.throttledMilliseconds += pause }
    }

    // MARK: Accounting

    func count(_ change: (inout Statistics) -> Void) { state.withLock { change(&$0.statistics) } }

    func noteReceived(bytes: Int) {
        let second = clocks.monotonic.milliseconds / 1000
        state.withLock { state in
            state.statistics.receivedBytes += UInt64(bytes)
            if state.recent[second] == nil {
                state.recent = state.recent.filter { $0.key + CopyLimits.rateSeconds >= second }
            }
            state.recent[second, default: 0] += UInt64(bytes)
        }
    }

    /// - Parameter bytes: 0 if unknown.
    func setLocalBacklog(chunks: Int, bytes: Int) {
        count {
            $0.localBacklogChunks = max(0, chunks)
            $0.localBacklogBytes = max(0, bytes)
        }
    }

    package var statistics: Statistics {
        let now = now
        let second = clocks.monotonic.milliseconds / 1000
        let pacer = rate.pacer.withLock { $0 }
        return state.withLock { state in
            var statistics = state.statistics
            let whole = state.recent.filter {
                $0.key < second && $0.key + CopyLimits.rateSeconds >= second
            }
            statistics.receivedBytesPerSecond = whole.values.reduce(0, +) / CopyLimits.rateSeconds
            statistics.limitBytesPerSecond = pacer.bytesPerSecond
            statistics.allowedBytesPerSecond = Int(
                min(pacer.allowedRate(.other, now: now), 0x1p62))
            return statistics
        }
    }
}
