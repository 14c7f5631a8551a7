import Core
import NodeSettings

extension StorageNode {
    /// How often a node looks whether it still has what it should have, in good order.
    package struct Care: Sendable {
        /// SCRUB_INTERVAL, in which every copy is read once. `nil`: only on request.
        package var scrubInterval: Duration?
        /// SCRUB_RATE.
        package var scrubBytesPerSecond: Int
        /// From the start to the first comparison with what the other holders have.
        package var firstComparison = Duration.seconds(10)
        /// Between comparisons. Partitions that could not be compared are retried sooner.
        package var comparison = Duration.seconds(24 * 3600)
        /// Younger chunks are not compared. That does not apply to those from before the start,
        /// nor after damage.
        package var youth = Duration.seconds(300)

        package init(_ settings: NodeSettings = NodeSettings()) {
            scrubInterval = settings[.data.scrubInterval]
            scrubBytesPerSecond = settings[.data.scrubRate]
        }

        /// For pauses: not all nodes at once.
        static func jitter() -> Double {
            var random = Randomness.system
            return .random(in: 0.75...1.25, using: &random)
        }
    }
}
