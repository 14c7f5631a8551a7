import ChunkStore
import Core
import Logging
import SQLite

/// The one-time job that adds page checksums to the chunk index. Older releases cannot use the
/// converted index, so it waits for the cluster's state, which rules out a downgrade to them.
struct IndexConversion: Sendable {
    private static let pause: Duration = .milliseconds(250)
    private static let retryPause: Duration = .seconds(30)

    let store: ChunkStore
    let hasMap: @Sendable () -> Bool
    /// Marks the data directory so that older releases refuse to open it. It runs before the index
    /// changes. Blocks.
    let raiseDirectoryFormat: @Sendable () throws -> Void
    /// Receives the reason why the index has no checksums yet, for `dstnode status`; `nil` when
    /// done.
    let report: @Sendable (String?) -> Void
    let clocks: any Clocks
    let logger: Logger

    /// Returns when the index has checksums.
    func run() async throws {
        // A new disk starts in the oldest format too, which is no upgrade to report.
        let level: Logger.Level = store.usage.chunkCount == 0 ? .debug : .info
        while !hasMap() { try await clocks.tick(every: Self.pause) }
        let thread = DiskThread(name: "index-convert", jobCountMax: 1)
        defer { thread.stop() }
        while true {
            do {
                let isConverted: Bool = try await thread.runInterruptibly {
                    try raiseDirectoryFormat()
                    return try store.addIndexChecksums(until: $0)
                }
                if isConverted {
                    logger.log(level: level, "page checksums added to the chunk index")
                }
                return report(nil)
            } catch {
                try Task.checkCancellation()
                report("its chunk index has no page checksums yet: \(error)")
                try await clocks.sleep(for: Self.retryPause)
            }
        }
    }
}
