import AdminAPI
import Core
import Messages
import ObjectStore
import S3

/// Counts one version of the source, and finds what a copy would lose.
struct VersionSurvey: Sendable {
    let bucket: String
    let source: any ObjectSource
    let slice: BucketSlice
    let layout: StorageLayout
    let kms: KMSKeyRules?
    var allowsAnonymous = false
    /// `nil` if objects have no ACLs.
    var readACL: (@Sendable (ObjectKey, VersionID) async throws -> SourceDocument)?

    func page(of pair: VersionPair) async throws -> MigrationSurveyPage {
        guard let listed = pair.source else { return MigrationSurveyPage() }
        var page = MigrationSurveyPage()
        do {
            if pair.startsTruncated { throw SourceError.unreadable(VersionPair.truncation) }
            if !pair.isOverridden {
                page = try await slice.attempt { try await inspect(pair, listed) }
            }
        } catch SourceError.notFound, SourceError.deleteMarker, SourceError.changed {
            // The source is live, and its listing is a good enough estimate.
            page.demand = layout.demand(of: listed)
        } catch {
            let reason = try await BucketSlice.reason(for: error, at: source)
            page.findings = [pair.finding(.notCopyable, "cannot be copied: \(reason)", in: bucket)]
        }
        if listed.isMarker {
            page.inventory.deleteMarkers = 1
        } else {
            (page.inventory.objects, page.inventory.versions) = (pair.isCurrent ? 1 : 0, 1)
            // A larger size is false, and could overflow the sums.
            page.inventory.bytes = min(listed.size, 1 << 46)
        }
        if pair.local?.etag == listed.etag { page.demand = MigrationDemand() }
        return page
    }

    private func inspect(
        _ pair: VersionPair, _ listed: ProtoListedVersion
    ) async throws -> MigrationSurveyPage {
        let (key, version) = try pair.name()
        var page = MigrationSurveyPage()
        page.demand = layout.demand(of: listed)
        if listed.isMarker { return page }
        // A HEAD succeeds for an archived object, so read its first byte.
        var (object, body) = try await source.read(
            key, version: version, etag: listed.etag, range: listed.size == 0 ? nil : 0..<1)
        while try await body.next() != nil {}
        if object.tags == nil { object.tags = try await source.tags(of: key, version: version) }
        if let reason = ImportBounds.refusal(of: object) { throw SourceError.unreadable(reason) }
        page.demand = layout.demand(of: listed, object)
        if let name = object.kmsKey { page.omissions = [omission("SSE-KMS", try kmsNote(name))] }
        if object.kmsKey != nil, kms != nil, allowsAnonymous {
            page.omissions.append(SourceSettings.anonymousKMS(in: bucket))
        }
        if let name = object.storageClass, !name.isEmpty, StorageClass(rawValue: name) == nil {
            let reason =
                "\(name.excerpt(ifOver: 200)) objects become STANDARD: there is no such class here. Choose "
                + "a bucket's redundancy with `dstnode erasure`."
            page.omissions.append(omission("storage class", reason))
        }
        switch try await readACL?(key, version) {
        case .found(let document):
            do {
                let reason = try UnsupportedSetting.acl(document)
                page.findings = reason.map { [pair.finding(.acl, $0, in: bucket)] } ?? []
            } catch {
                page.omissions.append(unknownACLs)
            }
        case .denied: page.omissions.append(unknownACLs)
        default: break
        }
        return page
    }

    private func omission(_ subject: String, _ reason: String) -> MigrationOmission {
        MigrationOmission(bucket: bucket, subject: subject, reason: reason)
    }

    private var unknownACLs: MigrationOmission {
        omission(
            "object ACLs",
            "They are not copied, and some cannot be read. To list them, allow the source's key "
                + "s3:GetObjectAcl and s3:GetObjectVersionAcl.")
    }

    private func kmsNote(_ key: String) throws(SourceError) -> String {
        guard let kms else {
            return "Objects with SSE-KMS get SSE-S3 here. \(S3Error.kmsNotConfigured.message)"
        }
        do {
            let name = try kms.name(of: key.isEmpty ? nil : try KMSKeyID(key))
            return "Keys are not copied. Vault must have the transit key \(name)."
        } catch {
            throw .unreadable("its SSE-KMS key cannot be used: \(error.message)")
        }
    }
}
