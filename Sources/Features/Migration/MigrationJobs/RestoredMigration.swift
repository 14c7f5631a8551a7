import Foundation
import Messages
import Migration

/// A bucket of a backup, as a cancellation of its running migration would leave it: lifecycle rules
/// must not act on an incomplete history. Pure.
package struct RestoredMigration {
    package private(set) var bucket: ProtoBucket
    package private(set) var documents: [ProtoDocument]

    /// - Parameter migration: The backup's record, whose hidden keys a later migration must copy.
    package init(
        _ bucket: ProtoBucket, documents: [ProtoDocument],
        migration: @autoclosure () throws -> ProtoMigration
    ) throws {
        (self.bucket, self.documents) = (bucket, documents)
        if bucket.hasMigrationOrigin {
            let known = Set(bucket.migrationOrigin.hiddenNames)
            self.bucket.migrationOrigin.hiddenNames += try migration().hiddenNames.filter {
                $0.bucket == bucket.name && !known.contains($0)
            }
        }
        guard bucket.migration == .active,
            let index = documents.firstIndex(where: { $0.kind == .lifecycle }),
            let disabled = try DisabledLifecycle(
                Array(documents[index].content), applied: bucket.migrationOrigin.applied)
        else { return }
        if bucket.hasMigrationOrigin { self.bucket.migrationOrigin.applied = disabled.applied }
        if let document = disabled.document {
            self.documents[index].content = Data(document)
        } else {
            self.documents.remove(at: index)
        }
    }
}
