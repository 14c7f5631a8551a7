import Core
import NodeSettings

extension StorageNode {
    /// The schedules of the two jobs that check a node's copies in the background. The scrub
    /// (``ChunkScrub``) reads every copy and verifies its checksums. The replica comparison
    /// (``MissingChunks``) fetches the chunks that other replica nodes list and this node lacks.
    package struct CheckSchedule: Sendable {
        /// The period in which every copy is read once (`SCRUB_INTERVAL`). With `nil`, the scrub
        /// runs only on request.
        package var scrubInterval: Duration?
        /// The scrub's highest read rate (`SCRUB_RATE`).
        package var scrubBytesPerSecond: Int
        /// The delay from startup to the first replica comparison. With an empty store, the delay
        /// is at least ``chunkAgeMin``.
        package var firstComparisonDelay = Duration.seconds(10)
        /// The interval between comparisons. Partitions that could not be compared are retried
        /// sooner.
        package var comparisonInterval = Duration.seconds(24 * 3600)
        /// A comparison skips chunks that are younger than this, because their writes may be in
        /// flight. There are two exceptions. The first comparison includes all chunks created
        /// before startup. And once the store has recorded that it may have lost copies
        /// (`ChunkStore.damage`), comparisons include chunks of any age until that is repaired.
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
