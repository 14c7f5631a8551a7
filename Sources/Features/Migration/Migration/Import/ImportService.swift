import Core
import Foundation
import Messages
import ObjectStore

/// The operations that copy a bucket from another store, and that serve it meanwhile from both.
package struct ImportService: Sendable {
    let objects: ObjectService

    package init(_ objects: ObjectService) { self.objects = objects }

    /// Enables read-through. Without a directory, requests that need the source fail.
    ///
    /// - Parameter kms: For versions that the source stores with SSE-KMS. Without it they get the
    ///   standard encryption.
    package func attach(imports: (any ImportDirectory)?, kms: (any KMSKeySource)? = nil) {
        importState.directory.withLock { $0 = imports }
        objects.importKeys = kms
    }

    package var importDirectory: (any ImportDirectory)? {
        importState.directory.withLock { $0 }
    }

    /// Opens a bucket for a migration. It can be repeated.
    ///
    /// - Parameter resumes: Otherwise the bucket must be empty.
    package func beginImport(
        _ bucket: BucketID, migration: UInt64, resumes: Bool = false
    ) async throws(ObjectStoreError) {
        var command = ProtoBeginImport()
        (command.bucket, command.migration, command.resumes) = (bucket.rawValue, migration, resumes)
        _ = try await objects.commit(.beginImport(command), bucket: bucket)
    }

    /// Records the versions as clients' changes, so that the migration leaves them as they are.
    package func adopt(
        _ names: [ProtoVersionName], in target: BucketImport, isLast: Bool
    ) async throws(ObjectStoreError) {
        var command = ProtoAdoptVersions()
        (command.bucket, command.migration) = (target.bucket.id.rawValue, target.migration)
        (command.versions, command.isLast) = (names, isLast)
        _ = try await objects.commit(.adoptVersions(command), bucket: target.bucket.id)
    }

    /// Afterwards the version is stored exactly as clients see it, or is absent here too.
    ///
    /// - Parameter version: `nil`: the current one.
    /// - Throws: `slowDown` if the source is unavailable, or a large copy continues in the
    ///   background; `damaged` if the version cannot be copied.
    package func importNow(
        _ key: ObjectKey, version: VersionID?, from target: BucketImport
    ) async throws(ObjectStoreError) {
        let request = RequestImport(
            context: ImportContext(forRequest: objects, target), key: key, version: version)
        do {
            try await withThrowingTaskGroup(of: Void.self) { [clocks = objects.clocks] group in
                group.addTask { try await request.run() }
                group.addTask {
                    try await clocks.sleep(for: ImportBounds.requestTimeout)
                    throw ObjectStoreError.source("the object is still being migrated")
                }
                defer { group.cancelAll() }
                try await group.next()
            }
        } catch {
            throw Self.response(toImportError: error)
        }
    }

    private static func response(toImportError error: any Error) -> ObjectStoreError {
        if case .failed(let reason) = ImportFault.of(error) {
            return .damaged("the object cannot be migrated: \(reason)")
        }
        switch error {
        case SourceError.unavailable(let text), SourceError.refused(let text, _):
            return .source(text)
        // The client's own change has not been attempted, and can be retried.
        case ObjectStoreError.uncertain(let text), ObjectStoreError.invalidBucketState(let text):
            return .slowDown(.other(text))
        case ObjectStoreError.neverVersioned:
            return .slowDown(.other(CatalogueDetail.neverVersioned))
        default: return error as? ObjectStoreError ?? .slowDown("cancelled")
        }
    }

    // MARK: Histories

    /// Whether a client has deleted, replaced or edited each of these versions of the source.
    package func overrides(
        _ names: [ProtoVersionName], in bucket: BucketID
    ) async throws(ObjectStoreError) -> [Bool] {
        var found: [Bool] = []
        for start in stride(from: 0, to: names.count, by: ImportBounds.overridesPerQueryMax) {
            var query = ProtoFindOverrides()
            query.bucket = bucket.rawValue
            query.versions = Array(names[start...].prefix(ImportBounds.overridesPerQueryMax))
            found += try await objects.checkedQuery(.findOverrides(query), bucket: bucket).overrides
                .isOverridden
        }
        guard found.count == names.count else { throw .damaged("a range left out an override") }
        return found
    }

    /// Adds the versions that clients have deleted to ``KeyHistory/overridden``.
    package func withOverrides(
        _ histories: [KeyHistory], in bucket: BucketID
    ) async throws(ObjectStoreError) -> [KeyHistory] {
        var histories = histories
        var names: [ProtoVersionName] = []
        var indices: [Int] = []
        for (index, history) in histories.enumerated()
        where history.key.count <= Limits.objectKeyBytesMax && !history.isTruncated {
            let key = Data(history.key)
            for id in history.missing {
                names.append(.with { ($0.key, $0.version) = (key, id) })
                indices.append(index)
            }
        }
        for (position, isOverridden) in try await overrides(names, in: bucket).enumerated()
        where isOverridden {
            histories[indices[position]].overridden.insert(names[position].version)
        }
        return histories
    }

    /// Lists the stored versions first, so the source's are at least as recent.
    package func history(of key: ObjectKey, in target: BucketImport) async throws -> KeyHistory {
        let local = try await storedVersions(of: key.bytes, in: target.bucket.id)
        var listing = VersionStream(target.source, prefix: key.bytes)
        let listed = try await listing.take(key.bytes)
        let history = KeyHistory(key: key.bytes, source: listed, local: local)
        return try await withOverrides([history], in: target.bucket.id)[0]
    }

    package func storedVersions(
        of key: [UInt8], in bucket: BucketID
    ) async throws -> VersionStream.Group {
        var listing = VersionStream(objects, bucket: bucket, prefix: key)
        return try await listing.take(key)
    }
}
