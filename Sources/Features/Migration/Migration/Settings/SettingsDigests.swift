import Access
import Core
import Foundation
import Messages
import ObjectStore
import S3

/// A digest of each setting of a bucket. Three of them decide a merge: the source's, the local
/// ones, and those that the migration last applied.
struct SettingsDigests: Equatable {
    enum State { case equal, outdated, changedLocally }

    /// In the stored order, so only append.
    static let settings: [SourceSetting] = [
        .versioning, .objectLock, .publicAccessBlock, .policy, .lifecycle, .cors, .tagging,
        .website, .encryption, .ownershipControls,
    ]
    private static let width = 8
    private static let absent = [UInt8](repeating: 0, count: width)

    private var digests: [SourceSetting: [UInt8]] = [:]

    /// Empty data stands for a bucket without settings.
    init(stored: Data) {
        for (index, setting) in Self.settings.enumerated() {
            let digest = Array(stored.dropFirst(index * Self.width).prefix(Self.width))
            if digest.count == Self.width { self[setting] = digest }
        }
    }

    init(_ source: SourceSettings) {
        self.init(source.versioning, source.isLockEnabled, source.defaultRetention) {
            source.contents[$0]
        }
    }

    init(_ bucket: BucketAccess, _ settings: BucketSettings) {
        self.init(settings.versioning, settings.isLockEnabled, settings.defaultRetention) {
            bucket.content(of: $0)
        }
    }

    private init(
        _ versioning: BucketVersioning, _ isLockEnabled: Bool, _ retention: ProtoDefaultRetention?,
        content: (ProtoDocumentKind) -> [UInt8]?
    ) {
        for setting in Self.settings { self[setting] = Self.digest(setting.kind.flatMap(content)) }
        if versioning != .unversioned {
            self[.versioning] = Self.digest([versioning == .enabled ? 1 : 2])
        }
        let lock = ObjectLockConfiguration(defaultRetention: retention.map(DefaultRetention.init))
        if isLockEnabled { self[.objectLock] = Self.digest(lock.document) }
    }

    static func digest(_ content: [UInt8]?) -> [UInt8] {
        content.map { Array(Digest.of($0, .sha256).prefix(width)) } ?? absent
    }

    subscript(setting: SourceSetting) -> [UInt8] {
        get { digests[setting] ?? Self.absent }
        set { digests[setting] = newValue == Self.absent ? nil : newValue }
    }

    var stored: Data { Data(Self.settings.flatMap { self[$0] }) }

    func has(_ setting: SourceSetting) -> Bool { digests[setting] != nil }

    /// Of a local setting.
    func state(of setting: SourceSetting, source: Self, applied: Self) -> State {
        if self[setting] == source[setting] { return .equal }
        return self[setting] == applied[setting] ? .outdated : .changedLocally
    }
}
