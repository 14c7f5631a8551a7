import Core
import Logging

/// Runs the background workers of the data ranges, each in its own loop, so that a repair that
/// waits for a node or for free space does not block the garbage collection that would free some.
///
/// A loop pauses less while it makes progress. Workers act on the ranges that this node leads; the
/// garbage worker also samples the queues of the other ranges.
struct Housekeeper: Sendable {
    let consensus: any Consensus
    /// Whether the cluster is known not to be on hold, which pauses all background deletion.
    let allowsDeletion: @Sendable () -> Bool
    let garbage: GarbageWorker
    let history: HistoryWorker
    let repairs: RepairWorker
    let fences: BucketFenceWorker
    let uploads: StaleUploadWorker
    let usage: UsageWorker
    let clocks: any Clocks
    let logger: Logger

    static let idlePause = Duration.seconds(2)
    static let busyPause = Duration.milliseconds(100)

    /// Runs until cancelled.
    func run() async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await collectGarbage() }
            group.addTask { try await repair() }
            group.addTask {
                try await work("fences", from: ()) { range, _ in try await fences.round(range) }
            }
            group.addTask {
                try await work("stale uploads", from: StaleUploadCursor()) {
                    allowsDeletion() ? try await uploads.round($0, &$1) : 0
                }
            }
            group.addTask {
                try await work("bucket usage", from: UsageWorker.Progress.unknown) {
                    try await usage.round($0, &$1)
                }
            }
            try await group.waitForAll()
        }
    }

    /// The undo history feeds the garbage queues, so it is trimmed in the same loop, and no faster
    /// than they are emptied.
    private func collectGarbage() async throws {
        var cursors: [RangeID: GarbageCursor] = [:]
        var history = history
        while !Task.isCancelled {
            let isCollecting = cursors.contains { $1.after != 0 && consensus.isLeader($0) }
            var count = await attempt("undo history", .system) { _ in
                try await history.round(isCollecting: isCollecting)
            }
            for range in consensus.ranges where range != .system && allowsDeletion() {
                count += await attempt("garbage", range) {
                    try await garbage.round($0, &cursors[range, default: GarbageCursor()])
                }
            }
            try await pause(isBusy: count > 0)
        }
    }

    /// Does not pause while a pass is making progress, so the storage nodes set the pace.
    private func repair() async throws {
        var cursors: [RangeID: RepairCursor] = [:]
        while !Task.isCancelled {
            var count = 0
            for range in consensus.ranges where range != .system {
                guard consensus.isLeader(range) else {
                    cursors[range] = nil
                    continue
                }
                count += await attempt("repair", range) {
                    try await repairs.round($0, &cursors[range, default: RepairCursor()])
                }
            }
            let isInPass = cursors.values.contains { $0.loadedAt != nil }
            if count > 0, isInPass { continue }
            try await pause(isBusy: count > 0 || isInPass)
        }
    }

    /// Runs one worker over the data ranges that this node leads, until cancelled.
    ///
    /// - Parameters:
    ///   - start: The initial position in each range.
    ///   - round: Processes a part of a range's queue, advances the position, and returns the
    ///     number of rows completed.
    private func work<Cursor>(
        _ name: String, from start: Cursor,
        _ round: (RangeID, inout Cursor) async throws -> Int
    ) async throws {
        var cursors: [RangeID: Cursor] = [:]
        while !Task.isCancelled {
            var count = 0
            for range in consensus.ranges where range != .system {
                guard consensus.isLeader(range) else { continue }
                count += await attempt(name, range) {
                    try await round($0, &cursors[range, default: start])
                }
            }
            try await pause(isBusy: count > 0)
        }
    }

    private func pause(isBusy: Bool) async throws {
        if isBusy { return try await clocks.sleep(for: Self.busyPause) }
        try await clocks.tick(every: Self.idlePause)
    }

    /// - Returns: The number of rows that the round completed; 0 if it failed.
    private func attempt(
        _ name: String, _ range: RangeID, _ round: (RangeID) async throws -> Int
    ) async -> Int {
        do {
            return try await round(range)
        } catch {
            logger.info(
                "background task failed; retrying later",
                metadata: ["work": "\(name)", "range": "\(range)", "reason": "\(error)"])
            return 0
        }
    }
}
