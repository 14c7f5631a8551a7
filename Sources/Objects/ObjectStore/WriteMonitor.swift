import Core
import Synchronization

/// The registry of chunk writes in flight. `StragglerMonitor`'s timer checks their timeouts through
/// it, so that no write needs its own timer.
final class WriteMonitor: Sendable {
    // Each has reserved memory, so the memory budget bounds their number.
    private let watched = Mutex<[ChunkID: ChunkFanOut]>([:])
    /// Committed chunks that still have a copy in flight.
    private let lingering = Mutex<[ChunkFanOut]>([])

    func add(_ fanOut: ChunkFanOut) {
        watched.withLock { $0[fanOut.chunk] = fanOut }
    }

    func remove(_ fanOut: ChunkFanOut) {
        watched.withLock { _ = $0.removeValue(forKey: fanOut.chunk) }
    }

    /// Removes a committed chunk. Its remaining copies may finish in the background, unless too
    /// many chunks already linger.
    func finish(_ fanOut: ChunkFanOut) {
        defer { remove(fanOut) }
        guard fanOut.hasStragglers else { return }
        let isKept = lingering.withLock { lingering in
            guard lingering.count < ObjectStoreLimits.lingeringWritesMax else { return false }
            lingering.append(fanOut)
            return true
        }
        if !isKept { fanOut.cancel() }
    }

    var isEmpty: Bool { count == 0 && lingering.withLock { $0.isEmpty } }

    var count: Int { watched.withLock { $0.count } }

    func tick(now: MonotonicTime) {
        for fanOut in watched.withLock({ Array($0.values) }) { fanOut.tick(now: now) }
        for fanOut in lingering.withLock({ $0 }) { fanOut.tick(now: now) }
        lingering.withLock { $0.removeAll { !$0.hasStragglers } }
    }
}
