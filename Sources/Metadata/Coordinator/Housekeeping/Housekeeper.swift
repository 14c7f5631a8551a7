import Core
import Logging

/// Runs the workers of the ranges, each in rounds of its own: repairs that wait for a node, or for
/// room, don't keep the removal of garbage from making some. Quicker while there is something to
/// do. They work where this node leads; that of garbage also looks where another one does.
struct Housekeeper: Sendable {
    let consensus: any Consensus
    /// Whether the cluster is known not to be on hold.
    let allowsDeletion: @Sendable () -> Bool
    let garbage: GarbageWorker
    let repairs: RepairWorker
    let fences: FenceWorker
    let uploads: StaleUploadWorker
    let usage: UsageWorker
    let clocks: any Clocks
    let logger: Logger

    static let idlePause = Duration.seconds(2)
    static let busyPause = Duration.milliseconds(100)

    /// Goes on until cancelled.
    func run() async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                try await work("garbage", from: GarbagePlace(), onlyLed: false) {
                    allowsDeletion() ? try await garbage.round($0, &$1) : 0
                }
            }
            group.addTask { try await repair() }
            group.addTask {
                try await work("fences", from: ()) { range, _ in try await fences.round(range) }
            }
            group.addTask {
                try await work("stale uploads", from: StaleUploadPlace()) {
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

    /// Pauses only when no range's queue makes progress: the storage nodes set the pace.
    private func repair() async throws {
        var places: [RangeID: RepairPlace] = [:]
        while !Task.isCancelled {
            var count = 0
            for range in consensus.ranges where range != .system {
                guard consensus.isLeader(range) else {
                    places[range] = nil
                    continue
                }
                count += await attempt("repair", range) {
                    try await repairs.round($0, &places[range, default: RepairPlace()])
                }
            }
            let isInPass = places.values.contains { $0.loadedAt != nil }
            if count > 0, isInPass { continue }
            try await pause(isBusy: count > 0 || isInPass)
        }
    }

    /// - Parameters:
    ///   - start: Where each range's queue is begun.
    ///   - onlyLed: Pass over ranges that another node leads.
    ///   - round: Looks at a part of a range's queue. Told where the one before ended; says where
    ///     it ended itself, and how many rows have left.
    private func work<Place>(
        _ name: String, from start: Place, onlyLed: Bool = true,
        _ round: (RangeID, inout Place) async throws -> Int
    ) async throws {
        var places: [RangeID: Place] = [:]
        while !Task.isCancelled {
            var count = 0
            for range in consensus.ranges where range != .system {
                guard !onlyLed || consensus.isLeader(range) else { continue }
                count += await attempt(name, range) {
                    try await round($0, &places[range, default: start])
                }
            }
            try await pause(isBusy: count > 0)
        }
    }

    private func pause(isBusy: Bool) async throws {
        if isBusy { return try await clocks.sleep(for: Self.busyPause) }
        try await clocks.tick(every: Self.idlePause)
    }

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
