import Synchronization

/// Chunks that something was done to since the start.
final class ChunkCount: Sendable {
    private let count = Atomic<UInt64>(0)
    var chunks: UInt64 { count.load(ordering: .relaxed) }
    func add(_ chunks: Int) { count.wrappingAdd(UInt64(chunks), ordering: .relaxed) }
}
