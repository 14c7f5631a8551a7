import Core
import Synchronization

/// Supplies the creation time for the ids of new chunks.
///
/// A range rejects writes that reference chunks older than its sweep fence, the cut-off time before
/// which unreferenced chunks may be deleted. Clocks that once ran ahead leave the fence in the
/// future, and it never moves back. Until real time reaches it, new chunks are therefore dated at
/// the fence. The sweep is safe with any creation time (decision 7).
final class ChunkClock: Sendable {
    private let fenceSeconds = Atomic<UInt32>(0)

    func advance(toFence seconds: UInt32) { _ = fenceSeconds.max(seconds, ordering: .relaxed) }

    func creationTime(at now: WallTime) -> WallTime {
        max(now, WallTime(milliseconds: Int64(fenceSeconds.load(ordering: .relaxed)) * 1000))
    }
}
