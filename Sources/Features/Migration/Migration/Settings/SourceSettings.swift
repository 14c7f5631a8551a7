import Access
import AdminAPI
import Core
import Foundation
import Messages
import ObjectStore
import S3

/// The facts of this cluster that decide which settings a bucket may have.
package struct SettingsTarget: Sendable {
    var blocksPublicAccess = false
    var defaultOwnership: ObjectOwnership?
    /// `nil` without Vault.
    var kms: KMSKeyRules?
}

extension SettingsTarget {
    package init(access: AccessStore, kms: KMSKeyRules?) {
        self.init(
            blocksPublicAccess: access.blocksPublicAccess,
            defaultOwnership: access.defaultOwnership, kms: kms)
    }
}

/// The settings of a source's bucket, as they are to be stored here. They never grant more access
/// or expire more objects than the source's do.
package struct SourceSettings: Sendable {
    private static let omissionsPerSettingMax = 10
    private static let reasonBytesMax = 600

    package static let notificationSubject = SourceSetting.notification.subject

    let bucket: String
    package private(set) var versioning = BucketVersioning.unversioned
    package private(set) var isLockEnabled = false
    package private(set) var defaultRetention: ProtoDefaultRetention?
    package private(set) var omissions: [MigrationOmission] = []
    private(set) var contents: [ProtoDocumentKind: [UInt8]] = [:]
    /// The source may have these or not.
    private(set) var unknown: Set<SourceSetting> = []
    /// Whether objects at the source can have grants that are in effect.
    private(set) var hasObjectACLs = false
    /// Whether its policy grants something without a signature.
    private(set) var allowsAnonymous = false

    /// A base for ``SettingsSync`` by which each document that differs here is a local change.
    package var appliedDocuments: Data {
        var digests = SettingsDigests(self)
        for setting in SettingsDigests.settings where setting.kind == nil {
            digests[setting] = SettingsDigests.digest(nil)
        }
        return digests.stored
    }

    package var documents: [ProtoDocument] { DocumentChange(put: contents).documents }

    /// - Throws: `refused` if versioning or object lock cannot be read.
    package static func read(
        _ store: any SourceStore, bucket: String, for target: SettingsTarget
    ) async throws(SourceError) -> SourceSettings {
        var found: [SourceSetting: SourceDocument] = [:]
        for setting in SourceSetting.allCases {
            do throws(SourceError) {
                found[setting] =
                    setting == .quota
                    ? try await store.minIOQuota(of: bucket)
                    : try await store.document(setting.rawValue, of: bucket)
            } catch {
                guard case .unreadable(let reason) = error else { throw error }
                found[setting] = .denied(reason)
            }
        }
        // A take-over sets the quota at its end.
        if store.url.hasPrefix(MigrationStatus.volumeScheme), case .found = found[.quota],
            try await store.quotaBytes(of: bucket) != nil
        {
            found[.quota] = nil
        }
        return try SourceSettings(found, bucket: bucket, isMinIO: store.isMinIO, for: target)
    }

    /// Those that concern every bucket. The store must have responded to a request.
    package static func omissions(of store: any SourceStore) -> [MigrationOmission] {
        guard store.isMinIO else { return [] }
        let reason =
            "MinIO has one setting for all buckets, cors_allow_origin, which allows every origin "
            + "by default. Put a CORS configuration on each bucket that browsers use."
        let unlisted =
            "MinIO hides the keys under a/ while the key a has a version or delete marker. They "
            + "are copied if clients read or list them here. If applications write both, rename a "
            + "before finishing."
        return [
            MigrationOmission(bucket: "", subject: "CORS", reason: reason),
            MigrationOmission(bucket: "", subject: "unlisted keys", reason: unlisted),
        ]
    }

    static func anonymousKMS(in bucket: String) -> MigrationOmission {
        let reason =
            "The bucket is public, but anonymous requests cannot use SSE-KMS here, so their "
            + "downloads of such objects get 403. Rewrite them with SSE-S3 at the source and make "
            + "that the bucket's default, or use presigned URLs."
        return MigrationOmission(bucket: bucket, subject: "anonymous access", reason: reason)
    }

    init(
        _ found: [SourceSetting: SourceDocument], bucket: String, isMinIO: Bool,
        for target: SettingsTarget
    ) throws(SourceError) {
        self.bucket = bucket
        for setting in SourceSetting.allCases {
            switch found[setting] {
            case .found(let document):
                do throws(S3Error) {
                    try add(setting, document, isMinIO: isMinIO, target)
                } catch {
                    if setting == .publicAccessBlock { unknown.insert(setting) }
                    try skip(setting, "is not accepted", error.message, "Change it at the source")
                }
            case .denied(let reason):
                unknown.insert(setting)
                try skip(setting, "cannot be read", reason, "Allow the source's key to read it")
            default: continue
            }
        }
        if isLockEnabled { versioning = .enabled }
        if let policy = contents[.policy] {
            allowsAnonymous = (try? Policy(policy, kind: .bucket(bucket)))?.allowsAnonymous == true
        }
        if allowsAnonymous, let encryption = contents[.encryption],
            (try? BucketEncryption(document: encryption))?.kms != nil
        {
            omissions.append(Self.anonymousKMS(in: bucket))
        }
        let ownership = contents[.ownershipControls]
        hasObjectACLs =
            !isMinIO && found[.acl] != .unsupported
            && ownership != ObjectOwnership.bucketOwnerEnforced.document
        contents[.ownershipControls] = ownership ?? target.defaultOwnership?.document
    }

    private mutating func skip(
        _ setting: SourceSetting, _ fault: String, _ detail: String, _ remedy: String
    ) throws(SourceError) {
        let text = "\(fault) (\(detail.excerpt(ifOver: 400))). \(remedy)"
        guard setting != .versioning, setting != .objectLock else {
            throw .refused("the \(setting.subject) configuration of bucket \(bucket) \(text)")
        }
        omit(setting, ["The setting \(text)\(setting.kind == nil ? "" : ", or set it here")."])
    }

    private mutating func omit(_ setting: SourceSetting, _ reasons: [String]) {
        let rest = reasons.count - Self.omissionsPerSettingMax
        let summary = "\(rest) more parts are left out. Compare the setting with the source's."
        for reason in reasons.prefix(Self.omissionsPerSettingMax) + (rest > 0 ? [summary] : []) {
            omissions.append(
                MigrationOmission(
                    bucket: bucket, subject: setting.subject,
                    reason: reason.excerpt(ifOver: Self.reasonBytesMax)))
        }
    }

    private mutating func add(
        _ setting: SourceSetting, _ document: [UInt8], isMinIO: Bool, _ target: SettingsTarget
    ) throws(S3Error) {
        var result = Translation()
        switch setting {
        case .versioning: result.omissions = try readVersioning(document)
        case .objectLock: try readLock(document)
        case .publicAccessBlock:
            result.document = try PublicAccessBlock(document: document).document
        case .ownershipControls:
            // SeaweedFS reports none as an empty value.
            guard try !XMLElement(source: document).isBlank else { return }
            result.document = try ObjectOwnership(document: document).document
        case .policy:
            let translator = PolicyTranslator(
                bucket: bucket, isMinIO: isMinIO, isVersioned: versioning != .unversioned,
                blocksPublicAccess: target.blocksPublicAccess,
                isSourceBlockUnknown: unknown.contains(.publicAccessBlock))
            result = try translator.translate(document)
        case .lifecycle: result = try Translation(lifecycle: document)
        case .cors: result = try Translation(cors: document)
        case .tagging: result = try Translation(tags: document)
        case .website: result = try Translation(website: document)
        case .encryption: result = try Translation(encryption: document, kms: target.kms)
        case .acl, .notification, .replication, .logging, .requestPayment, .quota:
            let reason = try UnsupportedSetting.omission(setting, document, bucket: bucket)
            result.omissions = reason.map { [$0] } ?? []
        }
        if let kind = setting.kind { contents[kind] = result.document }
        omit(setting, result.omissions)
    }

    /// - Returns: Omissions.
    private mutating func readVersioning(_ document: [UInt8]) throws(S3Error) -> [String] {
        let root = try XMLElement(source: document, root: "VersioningConfiguration")
        switch root.child("Status")?.trimmedText ?? "" {
        case "Enabled": versioning = .enabled
        case "Suspended": versioning = .suspended
        case "", "Disabled": versioning = .unversioned
        case let status: throw S3Error(.malformedXML, "The status \(status) is unknown.")
        }
        let remedy = "Expire their noncurrent versions with a lifecycle rule."
        return root.children.compactMap { child in
            switch (child.name, child.trimmedText) {
            case ("ExcludedPrefixes", _):
                "ExcludedPrefixes is not supported: keys under \(child.text(of: "Prefix") ?? "") "
                    + "are versioned here. \(remedy)"
            case ("ExcludeFolders", "true"):
                "ExcludeFolders is not supported: keys that end in / are versioned here. \(remedy)"
            case ("MfaDelete", "Enabled"), ("MFADelete", "Enabled"):
                "MFA delete is not supported. Use object lock, or deny s3:DeleteObjectVersion."
            default: nil
            }
        }
    }

    private mutating func readLock(_ document: [UInt8]) throws(S3Error) {
        let root = try XMLElement(source: document, root: "ObjectLockConfiguration")
        guard !root.isBlank else { return }
        // Some stores write the unit that is not in use as 0.
        let cleaned = root.document { $0.isBlank || $0.trimmedText == "0" }
        defaultRetention = try ObjectLockConfiguration(document: cleaned).defaultRetention?.stored
        isLockEnabled = true
    }
}
