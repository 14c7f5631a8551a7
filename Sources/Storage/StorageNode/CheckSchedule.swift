import Core
import NodeSettings

extension StorageNode {
    /// The schedules of the two jobs that check a node's copies in the background: the scrub
    /// (``ChunkScrub``) and the replica comparison (``MissingChunks``).
    package struct CheckSchedule: Sendable {
        /// The period in which every copy is read once (`SCRUB_INTERVAL`). With `nil`, the scrub
        /// runs only on request.
        package var scrubInterval: Duration?
        /// The scrub's highest read rate (`SCRUB_RATE`).
        package var scrubBytesPerSecond: Int
        /// The delay from startup to the first replica comparison.
        package var firstComparisonDelay = Duration.seconds(10)
        /// The interval between comparisons. Partitions that could not be compared are retried
        /// sooner.
        package var comparisonInterval = Duration.seconds(24 * 3600)
        /// Younger chunks are not compared, because their writes may be in flight. This applies
        /// neither to chunks from before startup nor after damage.
        package var chunkAgeMin = Duration.seconds(300)

        package init(_ settings: NodeSettings = NodeSettings()) {
            scrubInterval = settings[.data.scrubInterval]
            scrubBytesPerSecond = settings[.data.scrubRate]
        }

        /// A random factor for pauses, so that not all nodes start a job at the same time.
        static func jitter() -> Double {
            var random = Randomness.system
            return .random(in: 0.75...1.25, using: &random)
        }
    }
}
