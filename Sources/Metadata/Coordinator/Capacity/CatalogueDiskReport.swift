import Core
import Messages
import Synchronization

/// What `cluster.status` says about the space for this coordinator's catalogue.
final class CatalogueDiskReport: Sendable {
    private let context: CoordinatorContext
    private let trend: Mutex<FreeSpaceTrend> = Mutex(FreeSpaceTrend())

    init(_ context: CoordinatorContext) { self.context = context }

    /// To be called at least every few minutes.
    func record(freeBytes: Int) {
        trend.withLock { $0.add(freeBytes: freeBytes, at: context.clocks.monotonic) }
    }

    /// Adds nothing while the disk cannot be examined: the status has its other parts.
    func describe(in reply: inout ProtoStatusReply) async {
        guard let room = context.consensus.room,
            let files = try? await context.consensus.fileSizes()
        else { return }
        reply.disk = .with {
            $0.freeBytes = UInt64(room.freeBytes + files.snapshots)
            $0.reservedBytes = UInt64(room.reservedBytes)
            $0.largestRangeBytes = UInt64(files.largestRange)
            $0.lossPerDayBytes = trend.withLock { $0.lossPerDay }
        }
    }
}

/// How fast a disk fills, from samples of the last day. Pure.
struct FreeSpaceTrend: Sendable {
    private static let intervalMilliseconds: UInt64 = 300_000
    /// An hour, and a day.
    private static let sampleCounts: ClosedRange<Int> = 12...288

    private var samples: [(milliseconds: UInt64, freeBytes: Int)] = []

    mutating func add(freeBytes: Int, at now: MonotonicTime) {
        if let last = samples.last {
            guard now.milliseconds >= last.milliseconds + Self.intervalMilliseconds else { return }
        }
        samples.append((now.milliseconds, freeBytes))
        samples = samples.suffix(Self.sampleCounts.upperBound)
    }

    /// Compares the most free space in the first third with that in the last, so that temporary
    /// files do not count. 0 if it does not fall, or there are too few samples.
    var lossPerDay: UInt64 {
        guard samples.count >= Self.sampleCounts.lowerBound else { return 0 }
        let third: Int = samples.count / 3
        let early = samples.prefix(third)
        let late = samples.suffix(third)
        let loss: Int = (early.map(\.freeBytes).max() ?? 0) - (late.map(\.freeBytes).max() ?? 0)
        let span: UInt64 = samples[late.startIndex].milliseconds - samples[0].milliseconds
        return UInt64(max(0, Double(loss) * 86_400_000 / Double(span)))
    }
}
