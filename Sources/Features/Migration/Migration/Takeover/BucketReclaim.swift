import Core
import Foundation
import Messages
import ObjectStore

/// The side of a reclaim that owns the source's files.
package protocol ReclaimedSource: Sendable {
    /// Whether the absence of some of the key's versions here proves that a client deleted them.
    func confirmsDeletion(_ key: ObjectKey, _ history: KeyHistory) async throws -> Bool
    /// Whether the key's files may hold other data than clients were served, whatever their dates.
    func mayBeForeign(_ key: ObjectKey) async throws -> Bool
    /// Unconverted, by their names in lower case.
    func storedHeaders(of key: ObjectKey, version: VersionID) async throws -> [String: [UInt8]]
    /// Changes whenever another program writes or replaces the key's file.
    func stamp(of key: ObjectKey) async throws -> [Int]
    /// Deletes all versions of the key.
    ///
    /// - Throws: `SourceError.changed` if they are no longer those of `history` and `stamp`.
    func remove(_ key: ObjectKey, _ history: KeyHistory, stamp: [Int]) async throws
    /// Called once for each key.
    func record(_ verdict: BucketReclaim.Verdict, of history: KeyHistory)
}

/// Deletes the keys of a stopped source that this cluster no longer needs: verify, detach, delete.
/// It has no state, and can be interrupted and repeated at any point.
package struct BucketReclaim: Sendable {
    package enum Verdict: Equatable, Sendable {
        case reclaimable
        /// A later run may find it copied, or a client has changed it during this one.
        case pending
        case kept(String)
    }

    package enum Mode: Sendable {
        /// Compares only the listings.
        case survey
        case dryRun
        case delete
    }

    private static let keysAtOnce = 16
    private static let unexplained =
        "a version has no copy here, and it is not certain that a client deleted it"

    private let objects: ObjectService
    private let files: any ReclaimedSource
    package var mode = Mode.delete
    /// As in ``TakeoverPass``.
    package var seenUntilMs = Int64.max

    package init(objects: ObjectService, files: any ReclaimedSource) {
        self.objects = objects
        self.files = files
    }

    /// - Parameter target: Its migration is 0 after the end.
    package func run(_ target: BucketImport) async throws {
        var histories = KeyHistories(objects, target, after: [])
        try await run(target) { try await histories.next() }
    }

    /// For a bucket that does not exist here.
    package func run(withoutCopy source: any ObjectSource) async throws {
        var listing = VersionStream(source, after: [])
        try await run(nil) {
            guard let key = try await listing.peek() else { return nil }
            return KeyHistory(key: key, source: try await listing.take(key), local: nil)
        }
    }

    private func run(_ target: BucketImport?, keys: () async throws -> KeyHistory?) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            var count = 0
            while let history = try await keys() {
                try Task.checkCancellation()
                if history.source.isEmpty { continue }
                count += 1
                if count > Self.keysAtOnce { try await group.next() }
                group.addTask { files.record(try await reclaim(history, target), of: history) }
            }
            try await group.waitForAll()
        }
    }

    private func reclaim(_ history: KeyHistory, _ target: BucketImport?) async throws -> Verdict {
        guard let key = try? ObjectKey(history.key) else { return .kept("its key is invalid here") }
        if history.isTruncated { return .kept(VersionPair.truncation) }
        if let failure = history.unknownVersions { return .kept(failure.reason) }
        if let conflict = history.conflict(after: seenUntilMs) { return .kept(conflict.reason) }
        let uncopied = VersionPair.all(of: history).filter { $0.source != nil && $0.copy == nil }
        if (target?.migration ?? 0) != 0, !uncopied.allSatisfy(\.isOverridden) { return .pending }
        if uncopied.contains(where: { $0.local?.hasOrigin == true }) {
            return .kept("its copy here is of another write")
        }
        // Before the checks, so that they hold for the file that is deleted.
        let stamp = mode == .delete ? try await files.stamp(of: key) : []
        if !uncopied.isEmpty, try await files.mayBeForeign(key) {
            return .kept("it has no copy here, and another program may have written it")
        }
        // The others have been replaced by a client.
        let missing = uncopied.filter { $0.local == nil }.compactMap(\.source)
        if !missing.isEmpty {
            guard missing.allSatisfy({ $0.modifiedMs <= seenUntilMs }),
                try await files.confirmsDeletion(key, history)
            else { return .kept(Self.unexplained) }
        }
        if mode == .survey { return .reclaimable }
        if let target, case let verdict = try await secure(history, target), verdict != .reclaimable
        {
            return verdict
        }
        do {
            if mode == .delete { try await files.remove(key, history, stamp: stamp) }
        } catch SourceError.changed {
            return .kept("another program has just changed it")
        }
        return .reclaimable
    }

    private func compareHeaders(_ history: KeyHistory, _ target: BucketImport) async throws
        -> Verdict
    {
        for pair in VersionPair.all(of: history) {
            // A client's copy onto the same key replaces the headers, and has a later time.
            guard let copy = pair.copy, !copy.isMarker, copy.modifiedMs == pair.source?.modifiedMs
            else { continue }
            let (key, version) = try pair.name()
            var query = ProtoGetObject()
            (query.bucket, query.key, query.version) = (
                target.bucket.id.rawValue, key.data, pair.id
            )
            do {
                let head = try await objects.query(.getObject(query), bucket: target.bucket.id)
                    .object.head
                // A client has just replaced the copy.
                guard head.modifiedMs == copy.modifiedMs else { return .pending }
                let stored = try await files.storedHeaders(of: key, version: version)
                guard let name = StoredHeaders.firstLost(of: stored, in: head) else { continue }
                return .kept(
                    "its copy lacks the header \(name.prefix(100).printable), or has another value")
            } catch {
                switch ImportFault.of(error) {
                case .stale: return .pending
                case .failed(let reason): return .kept(reason)
                case nil: throw error
                }
            }
        }
        return .reclaimable
    }

    /// Verifies the key's copies, and makes them independent of the source.
    private func secure(_ history: KeyHistory, _ target: BucketImport) async throws -> Verdict {
        switch try await CopyCheck(objects: objects, target: target).run(history) {
        case .equal: break
        case .changed: return .pending
        case .differs(let failure): return .kept(failure.reason)
        }
        let verdict = try await compareHeaders(history, target)
        guard verdict == .reclaimable else { return verdict }
        // A pass removes a copy that is recorded as lost, to copy it again.
        let lost = try await ImportService(objects).unreadableVersions(in: target.bucket.id)
        if lost.contains(where: { $0.address.key.elementsEqual(history.key) }) {
            return .kept("its copy is recorded as damaged: see `dstnode fsck`")
        }
        let verified = VersionPair.all(of: history).compactMap(\.copy)
        let copies = VersionPair.all(
            of: try await ImportService(objects).refreshed(history, in: target)
        )
        .compactMap(\.copy)
        guard copies.map(\.origin) == verified.map(\.origin) else { return .pending }
        // Also those that are marked as edited: the end of a migration has dropped their overrides.
        if mode == .delete, target.migration != 0 {
            try await ImportService(objects).detach(copies, in: target)
        }
        return .reclaimable
    }
}
