import Foundation
import Testing

/// Keeps `PartitionMap.place(of:)` the only way from a chunk id to nodes.
@Suite struct ChunkLookupTests {
    private static let exempt = [
        "/PartitionMap.swift",
        // Indexes its own chunks by partition, and has no map.
        "Sources/Storage/ChunkStore/",
        // Its checks must not depend on the code that they check.
        "Sources/Simulation/",
        // Writes are admitted and fenced by partition.
        "/ChunkReceiver.swift",
        // The status reply lists shortfalls by partition.
        "Coordinator/StatusService.swift",
    ]

    /// Goes by the usual names of variables. Asking for a partition's epoch is allowed.
    private func takesPartitionOfChunk(_ code: String) -> Bool {
        code.has(".partition")
            && code.range(
                of: #"(?<!epoch\(of: )\b(chunk|id)\.partition\b|\[(Int\()?\$0\.partition\b"#,
                options: .regularExpression) != nil
    }

    @Test func `the nodes of a chunk come from one function`() throws {
        for file in try SourceTree.files(in: "Sources")
        where !Self.exempt.contains(where: file.contains) {
            for line in try SourceTree.lines(of: file) where takesPartitionOfChunk(line.code) {
                Issue.record("use place(of:): \(line.place): \(line.text)")
            }
        }
    }

    @Test(arguments: [
        "map[job.chunk.partition].nodes", "chunks.map { map[$0.partition] }",
        "snapshot.partitions[Int(id.partition.rawValue)]", "let partition = chunk.partition",
    ])
    func `a direct lookup is detected`(code: String) {
        #expect(takesPartitionOfChunk(code))
    }
}
