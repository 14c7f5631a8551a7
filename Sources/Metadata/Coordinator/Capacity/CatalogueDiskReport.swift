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
