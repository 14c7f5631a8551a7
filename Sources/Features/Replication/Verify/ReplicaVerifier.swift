import AdminAPI
import Core
import Foundation
import Messages
import ObjectStore
import S3

/// Compares a bucket with one destination, a page at a time. It looks up each version of the bucket
/// there, and then each entry of the destination's listing here. So it depends neither on the order
/// of that listing nor on the length of a key's history.
struct ReplicaVerifier: Sendable {
    private let source: SourceBucket
    private let bucket: StoreBucket
    private let store: DestinationFacts.Store
    /// With its rules.
    private let spec: ProtoConsumerSpec
    private let lanes = TransferLanes(idle: ReplicationLimits.verifiedAtOnce - 1)

    init(_ source: SourceBucket, _ bucket: StoreBucket, store: DestinationFacts.Store) async throws
    {
        var spec = source.consumer.spec
        spec.rules = try await source.rules().enabled
        guard !spec.rules.isEmpty else { throw ReplicationError.failed("no rule is enabled") }
        self.source = source
        self.bucket = bucket
        self.store = store
        self.spec = spec
    }

    func step(_ request: ReplicaVerifyRequest) async throws -> ReplicaVerifyPage {
        if let read = request.read {
            return try await VersionComparison(source: source, bucket: bucket, store: store)
                .compareBytes(read)
        }
        if let cursor = request.cursor, cursor.isAtDestination {
            return try await findExtras(after: cursor)
        }
        return try await compareVersions(after: request.cursor, deep: request.deep == true)
    }

    /// The prefix of a rule, if it covers those of all others.
    private var prefix: [UInt8] {
        let all = spec.rules.map { Array($0.prefix) }
        return all.first { one in all.allSatisfy { $0.starts(with: one) } } ?? []
    }

    // MARK: The bucket's versions

    private func compareVersions(after cursor: ReplicaVerifyPage.Cursor?, deep: Bool) async throws
        -> ReplicaVerifyPage
    {
        var marker: (key: [UInt8], version: VersionID?)?
        if let key = cursor?.key {
            marker = (Array(key.utf8), cursor?.versionId.flatMap { VersionID(anyText: $0) })
        }
        // A key that may not list gets that reason first, since a HEAD cannot tell what it lacks.
        if cursor == nil {
            let text = String(decoding: prefix, as: UTF8.self)
            _ = try await bucket.page(prefix: text, after: nil, limit: 1)
        }
        let listing = try await source.page(
            prefix: prefix, after: marker, limit: ReplicationLimits.verifiedVersions)
        let comparison = VersionComparison(
            source: source, bucket: bucket, store: store, locks: try await bucket.lockSettings())
        let results: [ReplicaVerifyPage] = try await lanes.map(listing.versions) { listed in
            guard let item = try await source.item(listed.version, of: listed.object.key) else {
                return ReplicaVerifyPage()
            }
            guard isSelected(item, key: listed.object.key) else {
                var page = ReplicaVerifyPage()
                page.notSelected = 1
                return page
            }
            return try await comparison.compare(listed, item, deep: deep)
        }
        var page = ReplicaVerifyPage()
        for result in results {
            page.compared += result.compared
            page.notSelected += result.notSelected
            page.bytesCompared += result.bytesCompared
            page.differences += result.differences
            page.reads += result.reads
        }
        var next = ReplicaVerifyPage.Cursor(isAtDestination: !listing.isTruncated)
        if listing.isTruncated {
            next.key = String(decoding: listing.nextKeyMarker, as: UTF8.self)
            next.versionId = listing.nextVersionMarker?.description
        }
        page.next = next
        return page
    }

    private func isSelected(_ item: ProtoReplicationItem, key: ObjectKey) -> Bool {
        let state = item.head.replication
        let rule = spec.replicationRule(
            for: item.isMarker ? .deleteMarker : .put, key: key.data, tags: item.tags.tags,
            state: state)
        return rule?.expects(state, at: spec.id) == true
    }

    // MARK: The destination's versions

    private func findExtras(after cursor: ReplicaVerifyPage.Cursor) async throws
        -> ReplicaVerifyPage
    {
        let (entries, next) = try await bucket.page(
            prefix: String(decoding: prefix, as: UTF8.self),
            after: cursor.key.map { (key: $0, version: cursor.versionId) },
            limit: ReplicationLimits.verifiedVersions)
        let covered = entries.filter { entry in spec.rules.contains { $0.covers(Data(entry.key)) } }
        let found: [Bool] = try await lanes.map(covered) { try await hasOriginal(of: $0) }
        var page = ReplicaVerifyPage()
        for (entry, hasOriginal) in zip(covered, found) where !hasOriginal {
            page.differences.append(
                ReplicaDifference(
                    .extra, key: String(decoding: entry.key, as: UTF8.self), versionId: entry.id,
                    isDeleteMarker: entry.isMarker, detail: "only the destination has it"))
        }
        page.next = next.map { .init(isAtDestination: true, key: $0.key, versionId: $0.version) }
        return page
    }

    private func hasOriginal(of entry: StoreBucket.Listed) async throws -> Bool {
        guard let key = try? ObjectKey(entry.key) else { return false }
        func exists(_ text: String) async throws -> Bool {
            guard let id = VersionID(anyText: text) else { return false }
            return try await source.item(id, of: key) != nil
        }
        switch store {
        case .dstorage: return try await exists(entry.id)
        case .minIO:
            if try await exists(entry.id.filter { $0 != "-" }) { return true }
            return try await history(of: key) { MinIOVersion.id(of: $0.version) == entry.id }
        case .other:
            // Such a store may get a delete marker twice, and its markers do not record their
            // origin.
            if entry.isMarker { return try await history(of: key) { $0.isDeleteMarker } }
            guard let replica = try await bucket.find(entry.id, of: key) else { return true }
            let origin = replica.headers[PlainDestination.originHeader]
            if let origin, try await exists(origin) { return true }
            return try await history(of: key) { listed in
                guard origin == nil else {
                    return origin
                        == PlainDestination.origin(listed.version, etag: listed.object.etag)
                }
                let item = try await source.item(listed.version, of: key)
                return item.map(source.state)?.remoteVersion == entry.id
            }
        }
    }

    private func history(of key: ObjectKey, contains: (ListedVersion) async throws -> Bool)
        async throws -> Bool
    {
        var last: VersionID?
        for _ in 0..<ReplicationLimits.historyPages {
            let versions = try await source.history(of: key, olderThan: last)
            for listed in versions where try await contains(listed) { return true }
            guard versions.count == ReplicationLimits.history else { break }
            last = versions.last?.version
        }
        return false
    }
}
