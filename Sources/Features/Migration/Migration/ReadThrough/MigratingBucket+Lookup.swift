import Core
import Foundation
import Messages
import ObjectStore
import Synchronization

extension ImportService {
    /// GetObject in a bucket that reads through.
    ///
    /// - Parameter allowsStale: Whether an imported version counts while the source is down.
    func visibleVersion(
        _ query: ProtoGetObject, in bucket: BucketInfo, allowsStale: Bool
    ) async throws(ObjectStoreError) -> VisibleVersion {
        for _ in 0..<ObjectStoreLimits.conflictAttemptsMax {
            let stored = try await objects.query(.getObject(query), bucket: bucket.id)
            if stored.isFinal(for: query) { return VisibleVersion(stored: stored) }
            let both = MigratingBucket(
                service: objects, bucket: bucket, migration: stored.migration)
            let need: SourceCircuit.Need = allowsStale && stored.isImported ? .optional : .required
            let found = try await both.unlessEnded { () throws(ObjectStoreError) in
                try await both.lookUp(query, stored: stored, need: need)
            }
            if case let visible?? = found { return visible }
        }
        throw .source("the key kept changing while it was looked up")
    }
}

extension MigratingBucket {
    /// - Returns: `nil` if the key has changed meanwhile.
    fileprivate func lookUp(
        _ query: ProtoGetObject, stored: ProtoRangeResponse, need: SourceCircuit.Need
    ) async throws(ObjectStoreError) -> VisibleVersion? {
        let namesOne = query.hasVersion || stored.versioning == .never
        if namesOne, stored.foundID == nil,
            try await isOverridden(query.key, version: query.version)
        {
            // The override may come from a write since `stored` was read.
            return VisibleVersion(
                stored: try await service.query(.getObject(query), bucket: bucket.id))
        }
        guard let visible = try await querySource(query, stored: stored, need: need) else {
            ImportService(service).importState.reads.withLock { $0.counts.unconfirmedReads += 1 }
            return VisibleVersion(stored: stored)
        }
        let id = visible.response.foundID
        if id != nil, visible.isStored {
            return stored.isEdited ? VisibleVersion(stored: stored) : visible
        }
        if namesOne {
            return try await isOverridden(query.key, version: query.version) ? nil : visible
        }
        if let id, stored.foundID == nil, try await !isOverridden(query.key, version: id) {
            return visible
        }
        let change = try await changedKeys(in: ListingSpan(prefix: query.key, limit: 1)).list.keys
        guard change.contains(where: { $0.key == query.key && $0.hasOverrides_p }) else {
            return visible
        }
        return try await newestVisible(query, stored: stored)
    }

    /// The source's version, overridden or not.
    ///
    /// - Returns: `nil` if the call is optional and the source is down.
    private func querySource(
        _ query: ProtoGetObject, stored: ProtoRangeResponse, need: SourceCircuit.Need
    ) async throws(ObjectStoreError) -> VisibleVersion? {
        let key = ObjectKey(stored: query.key)
        let version = query.hasVersion ? try VersionID(stored: query.version) : nil
        let result = await call(need) { source throws(SourceError) -> SourceObject in
            var object = try await source.head(key, version: version)
            if query.withTags, object.tags == nil {
                object.tags = try await source.tags(of: key, version: object.id)
            }
            return object
        }
        var visible = VisibleVersion(stored: stored)
        switch result {
        case .success(let object):
            visible.show(
                RemoteVersion(bucket: self, key: key, object: object), isNamed: query.hasVersion)
            if visible.remote != nil {
                try await rememberIfHidden(query.key, version: query.version)
            }
        case .failure(.notFound): visible.showAbsence(isNamed: query.hasVersion)
        case .failure(.deleteMarker(let id, let modified)):
            visible.showAbsence(
                isNamed: query.hasVersion,
                marker: .with { ($0.version, $0.modifiedMs) = (id.data, modified.milliseconds) })
            if stored.foundID != id.data {
                try await rememberIfHidden(query.key, version: query.version)
            }
        case .failure(.unavailable) where need == .optional,
            .failure(.refused) where need == .optional:
            return nil
        case .failure(let error): throw ObjectStoreError(readingThrough: error)
        }
        return visible
    }

    /// The current version of a key with overrides, which takes the key's history.
    private func newestVisible(
        _ query: ProtoGetObject, stored: ProtoRangeResponse
    ) async throws(ObjectStoreError) -> VisibleVersion? {
        var visible = VisibleVersion(stored: stored)
        guard let newest = try await history(of: query.key).versions.first else {
            visible.showAbsence(isNamed: false)
            return visible
        }
        guard newest.hasOrigin else { return nil }
        if newest.isMarker {
            if !newest.origin.isEdited, try await isOverridden(query.key, version: newest.version) {
                return nil
            }
            visible.showAbsence(
                isNamed: false,
                marker: .with { ($0.version, $0.modifiedMs) = (newest.version, newest.modifiedMs) })
            return visible
        }
        var named = query
        named.version = newest.version
        visible = try await ImportService(service).visibleVersion(
            named, in: bucket, allowsStale: false)
        guard visible.response.failure == .none else { return nil }
        visible.response.object.noncurrentMs = 0
        // The same version may have been imported or replaced since.
        if stored.foundID != newest.version { visible.stored = stored }
        return visible
    }
}
