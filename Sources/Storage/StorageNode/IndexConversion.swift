import ChunkStore
import Core
import Logging
import SQLite

/// Gives the chunk index page checksums, once the cluster can no longer return to an older release.
struct IndexConversion: Sendable {
    private static let pause: Duration = .milliseconds(250)
    private static let retryPause: Duration = .seconds(30)

    let store: ChunkStore
    let featureVersion: @Sendable () -> Int
    let raiseDirectoryFormat: @Sendable () throws -> Void
    /// Gets why the index has no checksums yet, for `dstnode status`.
    let report: @Sendable (String?) -> Void
    let clocks: any Clocks
    let logger: Logger

    /// Returns when the index has checksums.
    func run() async throws {
        while featureVersion() < FeatureVersion.integrity {
            try await clocks.tick(every: Self.pause)
        }
        let thread = DiskThread(name: "index-convert", jobCountMax: 1)
        defer { thread.stop() }
        while true {
            do {
                let isConverted: Bool = try await thread.runInterruptibly {
                    try raiseDirectoryFormat()
                    return try store.addIndexChecksums(until: $0)
                }
                if isConverted { logger.info("page checksums added to the chunk index") }
                return report(nil)
            } catch {
                try Task.checkCancellation()
                report("its chunk index has no page checksums yet: \(error)")
                try await clocks.sleep(for: Self.retryPause)
            }
        }
    }
}
