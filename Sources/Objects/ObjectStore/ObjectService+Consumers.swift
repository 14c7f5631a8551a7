import Core
import Foundation
import Messages

// Stores a bucket's notification and replication configurations. Each defines consumers: queues of
// the bucket's changes, one for each webhook, broker or store that receives them. They are kept in
// the Raft group with the bucket's objects (its range), so they apply to every change that begins
// after they were acknowledged.
extension ObjectService {
    /// - Parameter document: The configuration as clients read it back; empty to remove it.
    package func setConsumers(
        _ consumers: [ProtoConsumerSpec], kind: ProtoConsumerKind, document: [UInt8],
        of bucket: BucketID
    ) async throws(ObjectStoreError) {
        var command = ProtoSetConsumers()
        command.bucket = bucket.rawValue
        command.kind = kind
        command.document = Data(document)
        command.consumers = consumers
        _ = try await commit(.setConsumers(command), bucket: bucket)
    }

    /// - Returns: `nil` if the bucket has no such configuration.
    package func consumerDocument(
        _ kind: ProtoConsumerKind, of bucket: BucketID
    ) async throws(ObjectStoreError) -> [UInt8]? {
        let query = ProtoGetConsumerDocument.with {
            $0.bucket = bucket.rawValue
            $0.kind = kind
        }
        let document = try await checkedQuery(.getConsumerDocument(query), bucket: bucket)
            .consumerDocument
        return document.isEmpty ? nil : Array(document)
    }
}
