import Core
import Messages
import ObjectStore
import S3

/// A bucket of any S3 store, which assigns its own version ids and orders versions by arrival.
///
/// The catalogue learns a replica's id only by an acknowledgement, which may be lost. So each
/// replica also names its source version in its metadata.
struct PlainDestination: ReplicationDestination {
    let bucket: StoreBucket
    let source: SourceBucket

    private static let metadataPrefix = "x-amz-meta-"
    static let originHeader = metadataPrefix + "dstorage-version"

    func replicate(_ version: OutgoingVersion) async throws -> String {
        let recorded = try await recorded(version)
        var replicas = recorded.map { [$0] } ?? []
        if version.content != nil {
            replicas += try await unrecorded(version, beside: recorded?.id)
        }
        for replica in replicas { try await bucket.update(replica, to: version) }
        if let recorded { return recorded.id }

        var found = replicas.first?.id
        if version.content == nil { found = try await unrecordedMarker(version) }
        let id = if let found { found } else { try await create(version) }
        try await restoreCurrent(after: version)
        return id
    }

    func delete(_ version: VersionID, of key: ObjectKey, record: ProtoChangeRecord) async throws {
        // The null version there may be the replica of a newer version by now.
        let recorded = ["", "null"].contains(record.remoteVersion) ? nil : record.remoteVersion
        if !record.isMarker {
            let origin = Self.origin(version, etag: record.etag)
            for entry in try await search(
                key, origin: origin, size: record.size, etag: record.etag, beside: recorded)
            {
                try await bucket.delete(entry.id, of: key)
            }
        } else if let recorded, try await source.hasMarker(of: key, storedAs: recorded) {
            // Some stores keep one delete marker for several in a row.
            return
        }
        if let recorded { try await bucket.delete(recorded, of: key) }
        if record.isMarker { try await uncover(key) }
    }

    func presence(of version: VersionID, of key: ObjectKey, record: ProtoChangeRecord) async throws
        -> ReplicaPresence
    {
        guard !["", "null"].contains(record.remoteVersion) else { return .excused }
        return try await bucket.find(record.remoteVersion, of: key) == nil ? .absent : .present
    }

    // MARK: Writing

    private func create(_ version: OutgoingVersion) async throws -> String {
        guard let content = version.content else {
            let response = try await bucket.connection.send(bucket.request("DELETE", version.key))
            try response.checked(needing: "s3:DeleteObject")
            // Some stores add no marker to a key that has no version.
            guard response.headers.has("x-amz-version-id") else { return "" }
            return try bucket.createdID(in: response, key: version.key)
        }
        var headers = version.creationHeaders.filter { $0.0 != Self.originHeader }
        headers.append((Self.originHeader, Self.origin(of: version)))
        let metadataBytes = headers.filter { $0.0.hasPrefix(Self.metadataPrefix) }
            .reduce(0) { $0 + $1.0.utf8.count + $1.1.utf8.count }
        // A duplicate after a lost acknowledgement is better than a refusal.
        if metadataBytes > S3Limits.userMetadataBytesMax { headers.removeLast() }
        return try await bucket.send(
            .init(
                version: version, content: content, headers: headers,
                preferredClass: version.head.headers.storageClass))
    }

    /// A version that arrives late has become the current one there, so the newest is sent again.
    private func restoreCurrent(after late: OutgoingVersion) async throws {
        guard late.item.hasNewerStored, let id = VersionID(bytes: late.item.newerStored),
            let newest = try await source.version(id, of: late.key, for: late.record)
        else { return }
        // If the store has lost that one too, the resync sends it in its turn.
        if late.record.isResync, late.record.firstSequence == 0, try await recorded(newest) == nil {
            return
        }
        let current = try await bucket.find(nil, of: late.key)
        let isCurrent =
            newest.content == nil
            ? current == nil : current?.headers[Self.originHeader] == Self.origin(of: newest)
        if !isCurrent { _ = try await create(newest) }
    }

    /// Removes unrecorded delete markers that hide a version which is no longer deleted here.
    private func uncover(_ key: ObjectKey) async throws {
        guard var marker = try await currentMarker(of: key),
            try await source.newestStored(of: key, olderThan: nil)?.isMarker != true
        else { return }
        for _ in 0..<ReplicationLimits.candidates {
            try await bucket.delete(marker, of: key)
            guard let next = try await currentMarker(of: key) else { return }
            marker = next
        }
        throw ReplicationError.refused("more delete markers hide the key at the target")
    }

    // MARK: Finding replicas

    private func recorded(_ version: OutgoingVersion) async throws -> StoreBucket.Entry? {
        let id = version.state.remoteVersion
        return id.isEmpty ? nil : try await bucket.find(id, of: version.key)
    }

    private func unrecorded(_ version: OutgoingVersion, beside recorded: String?) async throws
        -> [StoreBucket.Entry]
    {
        let origin = Self.origin(of: version)
        if version.state.isStored || version.item.hasNewerStored {
            return try await search(
                version.key, origin: origin, size: version.head.size, etag: version.head.etag,
                beside: recorded)
        }
        // Nothing newer has been sent, so an earlier attempt would be the current version.
        guard let current = try await bucket.find(nil, of: version.key) else { return [] }
        return current.headers[Self.originHeader] == origin ? [current] : []
    }

    /// A delete marker has no metadata. The current one is taken for an earlier attempt, unless it
    /// is the replica of the one before.
    private func unrecordedMarker(_ version: OutgoingVersion) async throws -> String? {
        guard !version.item.hasNewerStored, let marker = try await currentMarker(of: version.key)
        else { return nil }
        let previous = try await source.newestStored(of: version.key, olderThan: version.id)
        return previous?.remoteVersion == marker ? nil : marker
    }

    private func currentMarker(of key: ObjectKey) async throws -> String? {
        try await bucket.list(key, limit: 1).first { $0.isLatest && $0.isMarker }?.id
    }

    /// Encryption there changes ETags, so the two newest versions of the size are examined too.
    private func search(
        _ key: ObjectKey, origin: String, size: UInt64, etag: String, beside recorded: String?
    ) async throws -> [StoreBucket.Entry] {
        let candidates = try await bucket.list(key, limit: 1000)
            .filter { !$0.isMarker && $0.size == size && $0.id != recorded }
            .enumerated().filter { $0.offset < 2 || $0.element.etag == etag }
        var found: [StoreBucket.Entry] = []
        for (_, listed) in candidates.prefix(ReplicationLimits.candidates) {
            if let entry = try await bucket.find(listed.id, of: key),
                entry.headers[Self.originHeader] == origin
            {
                found.append(entry)
            }
        }
        return found
    }

    private static func origin(of version: OutgoingVersion) -> String {
        origin(version.id, etag: version.head.etag)
    }

    /// A key can have several null versions over time.
    static func origin(_ id: VersionID, etag: String) -> String {
        id.isNull ? "null-" + PercentCoding.encoded(etag) : id.description
    }
}
