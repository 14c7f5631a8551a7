import Core
import Synchronization

/// The creation time in the ids of new chunks.
///
/// Clocks that ran ahead leave the sweep fence in the future, and the fence never goes back. Until
/// real time reaches it, new chunks are dated at the fence. The sweep is safe with any creation
/// time (decision 7).
final class ChunkClock: Sendable {
    private let fenceSeconds = Atomic<UInt32>(0)

    func advance(toFence seconds: UInt32) { _ = fenceSeconds.max(seconds, ordering: .relaxed) }

    func creationTime(at now: WallTime) -> WallTime {
        max(now, WallTime(milliseconds: Int64(fenceSeconds.load(ordering: .relaxed)) * 1000))
    }
}
