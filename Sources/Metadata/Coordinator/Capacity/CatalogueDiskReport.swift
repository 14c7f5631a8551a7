import Core
import Messages
import Synchronization

/// Supplies the part of `cluster.status` about the disk of this coordinator's catalogue: its free
/// space, its reserve and how fast it fills.
final class CatalogueDiskReport: Sendable {
    private let context: CoordinatorContext
    private let trend: Mutex<FreeSpaceTrend> = Mutex(FreeSpaceTrend())

    init(_ context: CoordinatorContext) { self.context = context }

    /// Samples the free space. Must be called at least every few minutes.
    func record(freeBytes: Int) {
        trend.withLock { $0.add(freeBytes: freeBytes, at: context.clocks.monotonic) }
    }

    /// Adds nothing if the disk cannot be examined, so that the rest of the status is still
    /// returned. Temporary snapshot files count as free space.
    func describe(in reply: inout ProtoStatusReply) async {
        guard let diskSpace = context.consensus.diskSpace,
            let files = try? await context.consensus.fileSizes()
        else { return }
        reply.disk = .with {
            $0.freeBytes = UInt64(diskSpace.freeBytes + files.snapshots)
            $0.reservedBytes = UInt64(diskSpace.reservedBytes)
            $0.largestRangeBytes = UInt64(files.largestRange)
            $0.lossPerDayBytes = trend.withLock { $0.lossPerDay }
        }
    }
}

/// Estimates how fast a disk fills, from the last day's samples of its free space.
struct FreeSpaceTrend: Sendable {
    private static let intervalMilliseconds: UInt64 = 300_000
    /// At least an hour of samples is needed, and at most a day's are kept.
    private static let sampleCounts: ClosedRange<Int> = 12...288

    private var samples: [(milliseconds: UInt64, freeBytes: Int)] = []

    mutating func add(freeBytes: Int, at now: MonotonicTime) {
        if let last = samples.last {
            guard now.milliseconds >= last.milliseconds + Self.intervalMilliseconds else { return }
        }
        samples.append((now.milliseconds, freeBytes))
        samples = samples.suffix(Self.sampleCounts.upperBound)
    }

    /// Bytes of free space lost per day; 0 if it does not fall or there are too few samples.
    /// Compares the maxima of the first and last third, so that temporary files do not count.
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
