import Catalogue
import Core
import Foundation
import SQLite
import Synchronization

/// Runs the integrity checks of this coordinator's catalogue replicas on demand, one at a time, and
/// caches their results. A check verifies the pages and tables of a range's SQLite file, and
/// reports corruption to `consensus`. It also records which replicas need a comparison with those
/// of the other coordinators.
final class ReplicaChecks: Sendable {
    /// Times are monotonic milliseconds.
    private struct Record {
        /// Set while a check is requested: the earliest start time that satisfies the request.
        var wantedSince: Int64?
        var last: (begun: Int64, duration: Int64, hasPassed: Bool)?
        var wantsComparison: Bool = false
        /// The progress of the running check; `nil` if none is running.
        var steps: UInt64?
    }

    /// Checks that background jobs request before they delete start at least this many check
    /// durations apart, so they take at most about a tenth of the time.
    private static let pauseFactor: Int64 = 10
    private static let attemptsMax: Int = 3
    private static let pollPause: Duration = .milliseconds(20)
    private static let pollsMax: Int = 100

    let thread: DiskThread = DiskThread(name: "catalogue-check", jobCountMax: 4)
    /// Rises while any check advances, so that a leader can tell a slow check from a stalled one.
    let progress: Atomic<UInt64> = Atomic(0)
    private let context: CoordinatorContext
    private let records: Mutex<[RangeID: Record]> = Mutex([:])
    private let wakeUps = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))

    init(_ context: CoordinatorContext) { self.context = context }

    deinit { thread.stop() }

    private var now: Int64 { Int64(context.clocks.monotonic.milliseconds) }

    /// The result of a check that began at most `age` milliseconds ago. If there is none, this
    /// requests a check.
    ///
    /// - Parameter isUrgent: Whether to skip the pause after the previous check.
    /// - Returns: `nil` until there is a result, so the caller polls; `false` if the check failed
    ///   or the replica is not open.
    @discardableResult
    func requestCheck(of range: RangeID, within age: UInt64, isUrgent: Bool) -> Bool? {
        guard context.consensus.store(of: range) != nil else { return false }
        let since: Int64 = now - Int64(clamping: age)
        return update(range) { record in
            if let last = record.last {
                if last.begun >= since { return last.hasPassed }
                if !isUrgent, now < last.begun + last.duration * Self.pauseFactor { return nil }
            }
            record.wantedSince = max(since, record.wantedSince ?? since)
            wakeUps.continuation.yield()
            return nil
        }
    }

    /// Throws unless the replica has passed a check as recently as the pause between checks allows.
    /// Waits about 2 s for a new check if one is due.
    func requireRecentPass(of range: RangeID) async throws {
        let since: Int64 = now - update(range) { $0.last?.duration ?? 0 } * Self.pauseFactor
        for _ in 0..<Self.pollsMax {
            guard
                let hasPassed = requestCheck(of: range, within: UInt64(now - since), isUrgent: true)
            else {
                try await context.clocks.sleep(for: Self.pollPause)
                continue
            }
            if hasPassed { return }
            break
        }
        throw Unconfirmed.unchecked
    }

    /// About how many rows the range's check has read; `nil` if none is running or requested.
    func checkedRows(of range: RangeID) -> UInt64? {
        update(range) { $0.steps ?? $0.wantedSince.map { _ in 0 } }.map {
            $0 * UInt64(SQLiteStore.rowsPerCheckStep)
        }
    }

    /// Sets or clears this node's request that the range's leader compare its replicas.
    func requestComparison(of range: RangeID, _ isWanted: Bool = true) {
        update(range) { $0.wantsComparison = isWanted }
    }

    func wantsComparison(of range: RangeID) -> Bool { update(range) { $0.wantsComparison } }

    /// Runs until cancelled. Small files are checked at every start.
    func run() async throws {
        for range in context.consensus.ranges {
            guard let store = context.consensus.store(of: range) as? SQLiteStore, !store.isNew,
                try await thread.run({ store.byteCount }) <= CatalogueLimits.checkAtOpenBytesMax
            else { continue }
            requestCheck(of: range, within: 0, isUrgent: true)
        }
        for await _ in wakeUps.stream {
            for range in context.consensus.ranges {
                let begun: Int64 = now
                guard let since = update(range, { $0.wantedSince.take() }),
                    update(range, { $0.last?.begun ?? .min }) < since
                else { continue }
                let hasPassed: Bool = try await check(range)
                update(range) { $0.last = (begun, now - begun, hasPassed) }
            }
        }
        try Task.checkCancellation()
    }

    /// Retries, because replacing a replica's file interrupts its check.
    private func check(_ range: RangeID) async throws -> Bool {
        for attempt in 1...Self.attemptsMax {
            guard let store = context.consensus.store(of: range) as? SQLiteStore else { break }
            do {
                try await thread.runInterruptibly { try self.check(store, of: range, until: $0) }
                return true
            } catch let error as CatalogueError {
                try Task.checkCancellation()
                guard error.isDamage || attempt == Self.attemptsMax else { continue }
                await context.consensus.report(error, of: range)
            }
        }
        return false
    }

    /// While this node's replicas apply writes, the check sleeps after each step for as long as
    /// that step took. Simulations (`ProcessOverrides.replacement`) do not sleep.
    private func check(_ store: SQLiteStore, of range: RangeID, until interruption: Interruption)
        throws
    {
        var resumed: Int64 = now
        var applied: UInt64 = context.appliedTotal
        update(range) { $0.steps = 0 }
        defer { update(range) { $0.steps = nil } }
        try store.check(until: interruption) {
            progress.wrappingAdd(1, ordering: .relaxed)
            update(range) { $0.steps? += 1 }
            guard ProcessOverrides.replacement == nil else { return }
            if exchange(&applied, with: context.appliedTotal) != applied {
                usleep(UInt32(min(now - resumed, 500)) * 1_000)
            }
            resumed = now
        }
    }

    private func update<Value: Sendable>(_ range: RangeID, _ body: (inout Record) -> Value) -> Value
    {
        records.withLock { body(&$0[range, default: Record()]) }
    }
}

extension CoordinatorContext {
    /// Rises by one with each entry that this node applies to any range.
    var appliedTotal: UInt64 {
        consensus.ranges.reduce(0) { $0 &+ (consensus.store(of: $1)?.appliedIndex ?? 0) }
    }
}
