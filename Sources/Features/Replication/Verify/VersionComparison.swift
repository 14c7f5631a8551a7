import AdminAPI
import Core
import Messages
import ObjectStore
import S3

/// Compares one version or delete marker with its replica.
struct VersionComparison: Sendable {
    private typealias Finding = (kind: ReplicaDifference.Kind, detail: String)

    let source: SourceBucket
    let bucket: StoreBucket
    let store: DestinationFacts.Store
    var locks = StoreBucket.LockSettings()

    func compare(_ listed: ListedVersion, _ item: ProtoReplicationItem, deep: Bool) async throws
        -> ReplicaVerifyPage
    {
        let key = listed.object.key
        let id = replicaID(of: listed.version, item)
        var page = ReplicaVerifyPage()
        var findings: [Finding] = []
        let replica = id.isEmpty ? nil : try await bucket.find(id, of: key)
        if let replica {
            if let detail = contentDifference(item, replica) {
                findings.append((.content, detail))
            } else if deep, !item.isMarker {
                let read = ReplicaVerifyPage.Read(
                    key: key.description, versionId: listed.version.description)
                if item.head.size > ReplicationLimits.verifiedInlineBytes {
                    page.reads = [read]
                } else {
                    page = try await compareBytes(read)
                }
            }
            if !item.isMarker, !replica.isMarker {
                findings += try await editDifferences(item, id: id, key: key)
            }
        }
        // Some stores add no delete marker where there is nothing to hide.
        let isMissing =
            replica == nil && !(item.isMarker && id.isEmpty && source.state(of: item).isStored)
        if isMissing {
            findings.append((.missing, "the destination does not have it"))
        } else if listed.isLatest, let detail = try await currentDifference(listed, id: id) {
            findings.append((.current, detail))
        }
        page.compared = 1
        page.differences += findings.map {
            ReplicaDifference(
                $0.kind, key: key.description, versionId: listed.version.description,
                isDeleteMarker: item.isMarker, detail: $0.detail)
        }
        return page
    }

    /// Compares for a few seconds, and returns the rest as another read.
    func compareBytes(_ read: ReplicaVerifyPage.Read) async throws -> ReplicaVerifyPage {
        let key = try ObjectKey(read.key)
        guard let id = VersionID(anyText: read.versionId), read.offset >= 0 else {
            throw ReplicationError.failed("the request's read is invalid")
        }
        var page = ReplicaVerifyPage()
        var rest = read
        guard let version = try await source.version(id, of: key, for: ProtoChangeRecord()),
            let content = version.content
        else { return page }
        let end = ContinuousClock.now + ReplicationLimits.verifyStep
        while rest.offset < content.size {
            let count = min(content.size - rest.offset, ReplicationLimits.verifiedPieceBytes)
            let range = rest.offset..<rest.offset + count
            let theirs = try await bucket.read(range, of: replicaID(of: id, version.item), key: key)
            guard try await content.md5(of: range, etag: nil) == Digest.of(theirs, .md5) else {
                page.differences = [
                    ReplicaDifference(
                        .content, key: read.key, versionId: read.versionId, isDeleteMarker: false,
                        detail:
                            "the bytes differ between \(range.lowerBound) and \(range.upperBound)")
                ]
                return page
            }
            page.bytesCompared += count
            rest.offset += count
            if ContinuousClock.now >= end { break }
        }
        if rest.offset < content.size { page.reads = [rest] }
        return page
    }

    /// Empty if the store has not assigned one.
    private func replicaID(of id: VersionID, _ item: ProtoReplicationItem) -> String {
        switch store {
        case .dstorage: id.description
        case .minIO: MinIOVersion.id(of: id)
        case .other: source.state(of: item).remoteVersion
        }
    }

    private func contentDifference(_ item: ProtoReplicationItem, _ replica: StoreBucket.Entry)
        -> String?
    {
        guard !item.isMarker, !replica.isMarker else {
            return item.isMarker == replica.isMarker ? nil : "only one side has a delete marker"
        }
        let head = item.head
        let size = replica.headers["content-length"].flatMap { UInt64($0) } ?? 0
        guard size == head.size else { return "\(head.size) bytes here, \(size) there" }
        let etag = ETag.withoutQuotes(replica.headers["etag"] ?? "")
        // Encryption changes an ETag, and another store computes its own from its parts.
        let isClear = !replica.headers.has("x-amz-server-side-encryption") && !head.hasCustomerKey
        let isDigest = head.partCount == 0 && !head.hasOrigin && !head.replication.isReplica
        let isKept =
            store == .dstorage
            || (isClear && size > 0 && (store == .minIO || (isDigest && etag.utf8.count == 32)))
        return isKept && etag != head.etag
            ? "ETag \(head.etag) here, \(etag.prefix(128)) there" : nil
    }

    private func editDifferences(_ item: ProtoReplicationItem, id: String, key: ObjectKey)
        async throws -> [Finding]
    {
        var findings: [Finding] = []
        let ours = Set(item.tags.tags.map { [Array($0.key.utf8), Array($0.value.utf8)] })
        if bucket.connection.settings.sendsTags, try await bucket.tags(of: id, key: key) != ours {
            findings.append((.tags, "the tags differ"))
        }
        let head = item.head
        let now = SystemClocks().wall
        let isHeld = locks.isEnabled ? try await bucket.isHeld(id, key: key) : false
        if isHeld != (head.legalHold == .on) {
            findings.append((.legalHold, "the legal hold is on only \(isHeld ? "there" : "here")"))
        }
        let stored = locks.isEnabled ? try await bucket.retention(of: id, key: key) : nil
        let there = stored.flatMap { $0.until > now ? $0 : nil }
        let own = head.retention.mode == .none ? nil : Retention(head.retention)
        let here = own.flatMap { $0.until > now ? $0 : nil }
        let isDefault = locks.hasDefault && here == nil && head.replication.retentionMs == 0
        if !isDefault, RetentionChange(from: there, to: here) != .same {
            let texts = [here, there].map { $0.map { "\($0.mode.rawValue) until \($0.untilText)" } }
            findings.append((.retention, "\(texts[0] ?? "none") here, \(texts[1] ?? "none") there"))
        }
        return findings
    }

    /// Asks the listing, which also shows whether another key hides this one.
    private func currentDifference(_ listed: ListedVersion, id: String) async throws -> String? {
        let key = listed.object.key
        var latest = try await bucket.list(key, limit: 1).first { $0.isLatest }
        if latest == nil { latest = try await bucket.list(key, limit: 1000).first { $0.isLatest } }
        guard let latest else { return id.isEmpty ? nil : "the destination does not list the key" }
        if latest.id == id { return nil }
        if store == .other, listed.isDeleteMarker {
            if latest.isMarker { return nil }
        } else if store == .other {
            let origin = try await bucket.find(latest.id, of: key)?
                .headers[PlainDestination.originHeader]
            if origin == PlainDestination.origin(listed.version, etag: listed.object.etag) {
                return nil
            }
        }
        let kind = latest.isMarker ? "delete marker" : "version"
        return "the \(kind) \(latest.id.prefix(128)) is current there"
    }
}
