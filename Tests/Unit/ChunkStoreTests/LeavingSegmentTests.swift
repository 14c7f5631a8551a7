import Core
import Foundation
import Simulation
import Testing

@testable import ChunkStore

/// A chunk that is written slowly, while all others in its segment are written and dropped.
@Suite struct LeavingSegmentTests {
    /// - Returns: What is wrong in the end.
    private static func writeAlone() async throws -> [String] {
        let wide = (1...200 as ClosedRange<UInt64>).lazy.map { chunk($0) }
            .filter { (100_000...140_000).contains(ChunkModel.byteCount(of: $0)) }
        let chunks = Array(wide.prefix(5))
        var store = try CrashingStore()
        try await store.begin(chunks[0])
        // Together they are more than a segment takes.
        for other in chunks.dropFirst() { try await store.write(other) }
        try await store.drop(Array(chunks.dropFirst()))
        await store.maintain()
        try await store.commit(0)
        let wrong = try store.check()
        await store.store.close()
        return wrong
    }

    @Test func `a segment stays while a chunk is written to it`() async throws {
        let wrong = try await Self.writeAlone()
        #expect(wrong.isEmpty, "\(wrong.joined(separator: "\n"))")
    }
}
