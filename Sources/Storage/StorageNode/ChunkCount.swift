import Synchronization

/// An atomic counter, shared between a background job that increments it and the ``StorageNode``
/// that exports it as a metric. It starts at 0 in each process.
final class ChunkCount: Sendable {
    private let count = Atomic<UInt64>(0)
    var chunks: UInt64 { count.load(ordering: .relaxed) }
    func add(_ chunks: Int) { count.wrappingAdd(UInt64(chunks), ordering: .relaxed) }
}
