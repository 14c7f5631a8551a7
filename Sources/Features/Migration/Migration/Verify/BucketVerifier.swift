import Access
import AdminAPI
import Core
import Foundation
import Messages
import ObjectStore

/// One request of `dstnode migrate verify`: a bucket's settings, then slices of its versions, and
/// then those of a second listing.
package struct BucketVerifier: Sendable {
    private let store: any SourceStore
    private let target: SettingsTarget
    private let objects: ObjectService
    private let sync: SettingsSync
    private let clocks: any Clocks

    package init(
        store: any SourceStore, target: SettingsTarget, objects: ObjectService, access: AccessStore,
        clocks: any Clocks
    ) {
        self.store = store
        self.target = target
        self.objects = objects
        self.clocks = clocks
        sync = SettingsSync(objects: objects, access: access)
    }

    /// - Parameters:
    ///   - bucket: The one of that name here.
    ///   - applied: From ``SettingsSync``. If it is empty, no setting counts as a local change.
    ///   - migration: The running or last one.
    ///   - copied: The versions that all its passes have copied into the bucket.
    package func page(
        _ request: MigrationSliceRequest, of bucket: BucketInfo?, applied: Data,
        migration: ProtoMigration, copied: () async throws -> UInt64
    ) async throws -> MigrationVerifyPage {
        let cursor = try SliceCursor(request.cursor)
        var page = MigrationVerifyPage()
        func finding(_ kind: MigrationFinding.Kind, _ detail: String) -> MigrationFinding {
            MigrationFinding(bucket: request.bucket, kind: kind, detail: detail)
        }
        do {
            // All versions of any other bucket would pass as local changes.
            guard let bucket, bucket.migration != .none else {
                try await store.check(bucket: request.bucket)
                page.differences = [
                    bucket == nil
                        ? finding(.missing, "the bucket is missing here")
                        : finding(.notCompared, "the bucket here has not been migrated")
                ]
                return page
            }
            page.hasEnded = bucket.migration == .ended
            if let position = cursor.plain, let listing = store.plainListing(of: bucket.name) {
                try await check(bucket, by: listing, at: position, into: &page)
                return page
            }
            if request.cursor == nil {
                let settings = try await SourceSettings.read(
                    store, bucket: bucket.name, for: target)
                let local = try await sync.digests(of: bucket)
                let base = applied.isEmpty ? local : SettingsDigests(stored: applied)
                Self.compare(settings, local, applied: base, into: &page)
            }
            var verifier = VersionVerifier(
                objects, bucket, source: store.bucket(bucket.name),
                slice: BucketSlice(clocks: clocks))
            verifier.hidden = migration.hidden(in: bucket.name)
            verifier.acceptsHiddenKeys = migration.acceptsHiddenKeys && !migration.isCopying
            let listed = try await verifier.run(
                from: cursor, isDeep: request.deep == true, into: &page)
            guard page.next == nil, store.plainListing(of: bucket.name) != nil else { return page }
            if let counted = try await store.countedVersions(in: bucket.name), counted > listed,
                let text = CompletenessCheck.compare(
                    counted: counted, known: max(listed, try await copied()))
            {
                page.differences.append(finding(.missing, text))
            }
            page.next = try SliceCursor(plain: .init()).text()
        } catch SourceError.refused(let reason, _), SourceError.unreadable(let reason) {
            page.differences.append(finding(.notCompared, "cannot be compared: \(reason)"))
        }
        return page
    }

    private func check(
        _ bucket: BucketInfo, by listing: PlainListing, at position: PlainListing.Position,
        into page: inout MigrationVerifyPage
    ) async throws {
        let target = BucketImport(bucket: bucket, migration: 0, source: store.bucket(bucket.name))
        let (missing, next) = try await CompletenessCheck(objects, target, listing).page(
            at: position)
        page.isSecondListing = true
        page.differences = missing.map {
            VersionPair(key: $0.key, id: Data())
                .finding(.missing, CompletenessCheck.Missing.reason, in: bucket.name)
        }
        page.next = try next.map { try SliceCursor(plain: $0).text() }
    }

    static func compare(
        _ source: SourceSettings, _ local: SettingsDigests, applied: SettingsDigests,
        into page: inout MigrationVerifyPage
    ) {
        let wanted = SettingsDigests(source)
        page.omissions = source.omissions
        for setting in SettingsDigests.settings {
            func add(_ kind: MigrationFinding.Kind, _ text: String) {
                page.differences.append(
                    MigrationFinding(
                        bucket: source.bucket, kind: kind, detail: "\(setting.subject): \(text)"))
            }
            switch local.state(of: setting, source: wanted, applied: applied) {
            case .changedLocally: page.localChanges += 1
            case _ where source.unknown.contains(setting):
                add(.notCompared, "the setting cannot be read at the source")
            case .equal: continue
            case .outdated where !local.has(setting): add(.setting, "the setting is missing here")
            case .outdated where !wanted.has(setting): add(.setting, "the setting is only here")
            case .outdated: add(.setting, "the setting differs from the source's")
            }
        }
    }
}
