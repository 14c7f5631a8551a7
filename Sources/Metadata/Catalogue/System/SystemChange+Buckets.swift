import Core
import Foundation
import Messages
import SQLite

/// Creation and deletion of buckets.
extension SystemChange {
    func createBucket(
        _ command: ProtoCreateBucket, adjust: (inout ProtoBucket) -> Void = { _ in }
    ) throws(SQLiteError) -> [UInt8] {
        if let bucket = try StoredBuckets.read(name: command.name, on: connection) {
            return result(.bucketAlreadyExists, bucket: bucket)
        }
        if try StoredBuckets.read(id: command.id, on: connection) != nil {
            return result(.invalidCommand, "the bucket's id is taken")
        }
        if writer.registers[.bucketCount] >= CatalogueLimits.bucketsMax {
            return result(.tooMany, "buckets")
        }
        // Release 0.1.0 ignores the documents, so until then not even their limits are checked.
        if hasDocuments, let refusal = try refusal(of: command) { return refusal }
        let revision = nextRevision()
        var bucket = ProtoBucket.with {
            $0.id = command.id
            $0.name = command.name
            $0.createdMs = time
            $0.owner = command.owner
        }
        if hasDocuments {
            bucket.documentsRevision = UInt64(revision)
            bucket.isConfigured = !command.documents.isEmpty
            bucket.hasLifecycle_p = command.documents.hasLifecycle
            bucket.omitsDefaultOwnership = true
            bucket.omitsDefaultBlock = true
            for document in command.documents {
                try put(document.content, as: document.kind, of: .bucket(bucket.id))
            }
            if UserName.user(ofOwner: bucket.owner) != UserName.builtIn {
                try connection.statement("INSERT INTO user_buckets (owner, name) VALUES (?1, ?2)")
                    .bind(1, bucket.owner).bind(2, Data(bucket.name.utf8)).run()
            }
        }
        adjust(&bucket)
        try write(bucket, revision: revision)
        writer.registers[.bucketCount] += 1
        return result(.none, bucket: bucket)
    }

    private func refusal(of command: ProtoCreateBucket) throws(SQLiteError) -> [UInt8]? {
        if let violation = SystemLimits.documents(command.documents, version: writer.featureVersion)
        {
            return result(.invalidCommand, violation)
        }
        if try isDeletedUser(command.owner) { return result(.noSuchUser, command.owner) }
        return hasSpace(forDocumentBytes: command.documents.contentBytes) ? nil : documentsFull
    }

    func deleteBucket(_ command: ProtoDeleteBucket) throws(SQLiteError) -> [UInt8] {
        guard let bucket = try StoredBuckets.read(id: command.id, on: connection) else {
            return result(.noSuchBucket)
        }
        try connection.statement("DELETE FROM buckets WHERE id = ?1")
            .bind(1, RangeSchema.column(command.id)).run()
        try deleteDocuments(of: .bucket(bucket.id))
        if hasDocuments {
            try connection.statement("DELETE FROM user_buckets WHERE owner = ?1 AND name = ?2")
                .bind(1, bucket.owner).bind(2, Data(bucket.name.utf8)).run()
        }
        writer.registers[.bucketCount] -= 1
        try addDeletion(.bucket, Data(command.id.bigEndianBytes))
        return result(.none)
    }

    func write(_ bucket: ProtoBucket, revision: Int64) throws(SQLiteError) {
        // Encoding fails only for text that is not UTF-8, which decoding has refused.
        try connection.statement(
            "INSERT OR REPLACE INTO buckets (name, id, value, revision) VALUES (?1, ?2, ?3, ?4)"
        ).bind(1, Data(bucket.name.utf8)).bind(2, RangeSchema.column(bucket.id))
            .bind(3, (try? bucket.serializedBytes()) ?? []).bind(4, revision).run()
    }
}

enum StoredBuckets {
    static func read(
        name: String, on connection: SQLiteConnection
    ) throws(SQLiteError) -> ProtoBucket? {
        try first(
            connection.statement("SELECT value FROM buckets WHERE name = ?1")
                .bind(1, Data(name.utf8)))
    }

    static func read(
        id: UInt64, on connection: SQLiteConnection
    ) throws(SQLiteError) -> ProtoBucket? {
        try first(
            connection.statement("SELECT value FROM buckets WHERE id = ?1")
                .bind(1, RangeSchema.column(id)))
    }

    private static func first(_ row: SQLiteStatement) throws(SQLiteError) -> ProtoBucket? {
        defer { row.reset() }
        return try row.step() ? try decode(ProtoBucket.self, row.bytes(0)) : nil
    }
}
