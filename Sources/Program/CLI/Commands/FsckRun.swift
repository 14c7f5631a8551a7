import AdminAPI
import Core
import Foundation

/// Drives one fsck: the census, the deep check, and the wait for repairs.
struct FsckRun {
    private static let pollPause = Duration.milliseconds(250)
    /// How long each step is waited for without progress.
    private static let censusStall = Duration.seconds(90)
    private static let repairStall = Duration.seconds(20)
    /// A repair completes only once all replica nodes of its chunk respond.
    private static let repairStallWithNodeDown = Duration.seconds(4)
    /// Allows for an election, or the restart of a gateway.
    private static let retryTimeout = Duration.seconds(30)

    private let client: SignedClient
    private let isTerminal = isatty(STDERR_FILENO) == 1
    private var lastShown = ContinuousClock.now
    private var timeLeft = (step: "", estimate: TimeLeft())
    private var hasResponded = false
    private var result = FsckResult()
    /// By range: the newest repair that a write had queued when the census found some in flight.
    private var inFlight: [String: UInt64] = [:]

    init(client: SignedClient) { self.client = client }

    mutating func check(isDeep: Bool) async throws -> FsckResult {
        let start: FsckProgress = try await request(adminAPI.fsck.start)
        try await census(start)
        let now: FsckProgress = try await request(adminAPI.fsck.show)
        // Both walk all ranges, which a damaged one would end.
        if isDeep, now.damage == nil { try await readCopies() }
        let end = try await repairs(request: start.request)
        if end.damage == nil { result.damagedObjects = try await damagedObjects() }
        result.finish(end, since: start)
        return result
    }

    mutating func damagedObjects() async throws -> [DamagedObject] {
        var objects: [DamagedObject] = []
        var cursor: String?
        repeat {
            let page: DamagedPage = try await request(
                adminAPI.fsck.damaged.sending(FsckCursor(cursor)))
            objects += page.objects
            cursor = page.next
        } while cursor != nil
        return objects
    }

    private mutating func census(_ start: FsckProgress) async throws {
        var waiting = Set(start.ranges.keys)
        var marks = [UInt64]()
        var changed = ContinuousClock.now
        while !waiting.isEmpty {
            try await Task.sleep(for: Self.pollPause)
            let progress: FsckProgress = try await request(adminAPI.fsck.show)
            var (checked, left, any): (UInt64, UInt64, UInt64) = (0, 0, 0)
            for (name, range) in progress.ranges {
                any += range.checkedObjects ?? 0
                if progress.damage?[name] != nil { waiting.remove(name) }
                guard waiting.contains(name) else { continue }
                if let last = range.last, last.request >= start.request {
                    waiting.remove(name)
                    result.add(range, since: start.ranges[name] ?? .init())
                    if last.inFlightCopies > 0 { inFlight[name] = range.newestRepair }
                    continue
                }
                left += range.objects
                if range.runningRequest ?? 0 >= start.request {
                    checked += range.checkedObjects ?? 0
                }
            }
            show("census", result.objects + checked, of: result.objects + left, "objects")
            if marks != [any, UInt64(waiting.count)] {
                marks = [any, UInt64(waiting.count)]
                changed = .now
            }
            guard changed.duration(to: .now) < Self.censusStall else {
                throw CommandFailure(
                    "the census of \(waiting.sorted().joined(separator: ", ")) makes no progress; "
                        + "it stays requested. See `dstnode status`")
            }
        }
    }

    private mutating func readCopies() async throws {
        var (objects, unknown): (UInt64, UInt64) = (0, 0)
        var cursor: String?
        repeat {
            let page: DeepCheckPage = try await request(
                adminAPI.fsck.deep.sending(FsckCursor(cursor)))
            result.add(page)
            objects += page.objects
            unknown += page.unknownCopies
            cursor = page.next
            show("reading", objects, of: max(objects, result.objects), "objects")
        } while cursor != nil
        // Mostly the same copies that the census could not check.
        result.unknownCopies = max(result.unknownCopies, unknown)
    }

    /// Waits for as long as the repairs and the comparison of catalogue replicas make progress.
    private mutating func repairs(request number: UInt64) async throws -> FsckProgress {
        let stall = result.unknownCopies > 0 ? Self.repairStallWithNodeDown : Self.repairStall
        var least = UInt64.max
        var most = UInt64(0)
        var changed = ContinuousClock.now
        var comparedRows: UInt64?
        func isPending(_ comparison: FsckProgress.Comparison) -> Bool {
            comparison.request < number || comparison.isRepeated == true
        }
        while true {
            let progress: FsckProgress = try await request(adminAPI.fsck.show)
            let left = progress.ranges.values.reduce(0) { $0 + $1.repairsLeft }
            var work = left
            for (name, newest) in inFlight {
                let oldest = progress.ranges[name]?.oldestRepair ?? 0
                if oldest > 0, oldest <= newest { work += newest - oldest + 1 }
            }
            work += UInt64(
                progress.comparisons.filter { progress.damage?[$0.key] == nil }.values.count {
                    isPending($0) || !$0.differing.isEmpty && !$0.isUndecided
                })
            if work < least { (least, changed) = (work, .now) }
            // The comparison of a large range takes minutes.
            if progress.comparedRows != comparedRows,
                progress.comparisons.values.contains(where: isPending)
            {
                comparedRows = progress.comparedRows
                changed = .now
            }
            if work == 0 || changed.duration(to: .now) >= stall { return progress }
            most = max(most, left)
            if left > 0 {
                show("repair", most - left, of: most, "copies")
            } else {
                showComparison(progress, request: number)
            }
            try await Task.sleep(for: Self.pollPause)
        }
    }

    private mutating func showComparison(_ progress: FsckProgress, request: UInt64) {
        var (done, all): (Double, UInt64) = (0, 0)
        for (name, range) in progress.ranges {
            let last: FsckProgress.Comparison? = progress.comparisons[name]
            let isDone: Bool = last?.request ?? 0 >= request && last?.isRepeated != true
            done += Double(range.objects) * (isDone ? 1 : (progress.comparing?[name] ?? 0) / 100)
            all += range.objects
        }
        show("catalogue", UInt64(max(0, min(done, Double(all)))), of: all, "objects")
    }

    /// A bar on a terminal; a line every ten seconds elsewhere.
    private mutating func show(_ step: String, _ done: UInt64, of total: UInt64, _ unit: String) {
        if timeLeft.step != step { timeLeft = (step, TimeLeft()) }
        let counts =
            "\(min(done, total)) of \(total) \(unit)"
            + timeLeft.estimate.text(for: total - min(done, total))
        if isTerminal {
            Terminal.progress("\(step) \(CensusText.bar(done, of: total)) \(counts)")
        } else if lastShown.duration(to: .now) >= .seconds(10) {
            lastShown = .now
            Terminal.printError("\(step): \(counts)")
        }
    }

    /// Once the check has begun, it outlasts a short outage: every request may be repeated.
    private mutating func request<Response: Decodable>(
        _ route: AdminRoute<NoBody, Response>
    ) async throws -> Response {
        let end = ContinuousClock.now + Self.retryTimeout
        while true {
            do {
                let response = try await client.call(route)
                hasResponded = true
                return response
            } catch {
                guard hasResponded, ContinuousClock.now < end else { throw error }
                try await Task.sleep(for: .seconds(1))
            }
        }
    }
}
