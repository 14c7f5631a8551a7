import Core
import Foundation
import Messages
import ObjectStore
import S3

/// A MinIO bucket, written with the headers of MinIO's own replication. They set a version's id,
/// time and ETag, and MinIO orders versions by time, so the order of arrival does not matter.
struct MinIODestination: ReplicationDestination {
    let bucket: StoreBucket
    let source: SourceBucket

    private static let checksums: Set<ObjectChecksum.Algorithm> = [
        .crc32, .crc32c, .crc64nvme, .sha1, .sha256,
    ]

    func replicate(_ version: OutgoingVersion) async throws -> String {
        let id = MinIOVersion.id(of: version.id)
        // A delete marker that is sent twice removes itself.
        if let entry = try await bucket.find(id, of: version.key) {
            guard version.id.isNull, !entry.hasContent(of: version) else {
                try await bucket.update(entry, to: version)
                return ""
            }
            // The replica of an earlier null version, which this one has replaced.
            try await bucket.delete(id, of: version.key)
        }
        let older = try await source.history(of: version.key, olderThan: version.id)
        let time = MinIOVersion.time(
            version.head.modifiedMs, after: older.map(\.object.modified.milliseconds))
        let stamp = [("x-minio-source-mtime", time), ("x-amz-replication-status", "REPLICA")]
        let created: String
        if let content = version.content {
            created = try await bucket.send(upload(version, content, id: id, stamp: stamp))
        } else {
            var request = bucket.request("DELETE", version.key, version: id)
            request.headers = stamp + [("x-minio-source-deletemarker", "true")]
            // Without it, MinIO adds no marker to a key that has no version.
            request.headers.append(("x-minio-source-replication-request", "true"))
            let response = try await bucket.connection.send(request)
                .checked(needing: "s3:DeleteObject and s3:ReplicateDelete")
            created = try bucket.createdID(in: response, key: version.key)
        }
        guard created == id else {
            throw ReplicationError.refused(
                "the target has not kept the version's id as MinIO does: set its option protocol=s3"
            )
        }
        return ""
    }

    /// Without the replication headers, with which MinIO would ignore the version's locks.
    func delete(_ version: VersionID, of key: ObjectKey, record: ProtoChangeRecord) async throws {
        // All null versions have one id, and MinIO would take this key for another.
        if version.isNull, KeySpace.minIO.refusalReason(for: key.bytes, size: 0) != nil { return }
        try await bucket.delete(MinIOVersion.id(of: version), of: key)
    }

    func presence(of version: VersionID, of key: ObjectKey, record: ProtoChangeRecord) async throws
        -> ReplicaPresence
    {
        try await bucket.find(MinIOVersion.id(of: version), of: key) == nil ? .absent : .present
    }

    private func upload(
        _ version: OutgoingVersion, _ content: VersionContent, id: String, stamp: [(String, String)]
    ) -> StoreBucket.Upload {
        let stamp = stamp + [("x-minio-source-etag", version.head.etag)]
        var upload = StoreBucket.Upload(
            version: version, content: content, headers: version.creationHeaders + stamp,
            completionHeaders: stamp, id: id)
        // MinIO has no other.
        if version.head.headers.storageClass == StorageClass.reducedRedundancy.rawValue {
            upload.preferredClass = StorageClass.reducedRedundancy.rawValue
        }
        if let checksum = ObjectChecksum(version.head.checksum), !checksum.isComposite,
            Self.checksums.contains(checksum.algorithm)
        {
            upload.putHeaders = [
                ("x-amz-checksum-" + checksum.algorithm.rawValue, Base64.encode(checksum.value))
            ]
        }
        return upload
    }
}

extension StoreBucket.Entry {
    /// Encryption there may change the ETag, and the order of versions the time.
    fileprivate func hasContent(of version: OutgoingVersion) -> Bool {
        guard !isMarker, !version.item.isMarker else { return isMarker == version.item.isMarker }
        return headers["etag"].map(ETag.withoutQuotes) == version.head.etag
            || headers["last-modified"] == HTTPDate.format(ObjectInfo(version.head).modified)
    }
}

/// The id and time of a replica in MinIO. Pure.
enum MinIOVersion {
    /// Replicas are found by it, so it must stay the same in every release.
    static func id(of version: VersionID) -> String {
        let text = version.description
        if UUID(uuidString: text) != nil { return text.lowercased() }
        let bytes =
            version.isNull || version.isForeign ? Digest.of(text.utf8, .sha256) : version.bytes
        return [0..<4, 4..<6, 6..<8, 8..<10, 10..<16].map { Hex.encode(bytes[$0]) }.joined(
            separator: "-")
    }

    /// Concurrent writes can commit in another order than that of their times. A replica's time is
    /// therefore at least a microsecond after that of the one before it.
    ///
    /// - Parameter older: The times of the key's older versions in milliseconds, newest first.
    static func time(_ milliseconds: Int64, after older: [Int64]) -> String {
        var latest = milliseconds
        var steps = 0
        for (index, time) in older.enumerated() where time >= latest {
            latest = time
            steps = index + 1
        }
        let fraction = String(1_000_000 + max(0, latest) % 1000 * 1000 + Int64(min(steps, 999)))
        return
            "\(ISODate.format(WallTime(milliseconds: latest)).dropLast(4))\(fraction.dropFirst())Z"
    }
}
