import Core
import Delivery
import Messages
import S3
import S3Client

/// Asks a target whether one of its buckets can take the replicas of a new consumer.
package enum DestinationCheck {
    /// - Throws: `InvalidRequest` with the reason.
    package static func run(
        _ spec: ProtoConsumerSpec, of source: BucketID, needsLock: Bool, at target: TargetDefinition
    ) async throws {
        let connection = TargetConnection(try S3TargetSettings(target))
        do {
            try await DestinationFacts(of: spec.destination, at: connection)
                .check(source: source, DestinationOptions(stored: spec.options))
            let bucket = StoreBucket(connection: connection, name: spec.destination)
            if needsLock, try await !bucket.lockSettings().isEnabled {
                throw ReplicationError.failed(
                    "it must have object lock enabled, as this bucket has")
            }
        } catch let error as ReplicationError {
            throw S3Error(
                .invalidRequest,
                "The destination \(spec.target):\(spec.destination) cannot be used: "
                    + "\(error.reason)."
            )
        }
    }
}
