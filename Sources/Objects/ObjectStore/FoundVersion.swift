import Core
import Foundation
import Messages
import S3

/// One version of an object, as the catalogue returned it.
struct FoundVersion: Sendable {
    private(set) var info: ObjectInfo
    /// Empty unless it was asked for.
    let body: ProtoBody
    private(set) var encryption = BodyEncryption.standard
    /// In place of ``body``, if a migration has not copied the version yet.
    var remote: (any RemoteObject)?
    /// What the source's HEAD shows in place of the ETag, if that is not the one of a GET.
    var headETag: String?
    private(set) var remoteParts: [ProtoPart] = []

    /// - Throws: Why the response has no version.
    init(_ answer: ProtoRangeAnswer, to query: ProtoGetObject) throws(ObjectStoreError) {
        if answer.hasMarker {
            throw .deleteMarker(
                try VersionID(stored: answer.marker.version),
                modified: WallTime(milliseconds: answer.marker.modifiedMs),
                isNamed: query.hasVersion)
        }
        let found = answer.object
        // A leader of release 0.1.0 ignores the version, and returns the key's only one.
        if query.hasVersion, answer.failure == .none, found.head.version != query.version {
            throw .noSuchVersion
        }
        if let error = ObjectStoreError(answer.failure, detail: answer.detail) { throw error }
        var info = ObjectInfo(found.head)
        if answer.versioning != .never { info.version = try VersionID(stored: found.head.version) }
        if query.withTags { info.tags = found.tags.tags }
        info.isCurrent = found.noncurrentMs == 0
        self.info = info
        body = found.body
    }

    mutating func loadRemoteParts() async throws(ObjectStoreError) {
        guard let remote else { return }
        remoteParts = try await remote.parts()
        info.head.partCount = UInt32(remoteParts.count)
    }

    /// Whether ``unlocked(by:at:)`` has work to do even for a request without a key.
    var needsKeys: Bool { remote != nil || info.head.hasCustomerKey }

    /// Checks a request's key for SSE-C, or that it rightly has none, and fetches the key of
    /// SSE-KMS. Needed before the body or a checksum is read.
    func unlocked(by keys: RequestKeys, at address: ObjectAddress) async throws(ObjectStoreError)
        -> FoundVersion
    {
        if let name = remote?.kmsKey, let kms = keys.kms {
            do { try kms.authorizeRead(ofKeyNamed: name, at: address) } catch { throw .kms(error) }
        }
        if !info.head.hasCustomerKey, keys.customer == nil { return self }
        var found = self
        found.encryption = try await keys.encryption(of: info.head, at: address)
        found.info = found.encryption.decrypt(info)
        return found
    }
}

extension ObjectInfo {
    /// The version that a command with this head and these tags has written.
    init(
        written head: ProtoObjectHead, tags: [ProtoTag], _ result: ProtoRangeResult
    ) throws(ObjectStoreError) {
        var head = result.hasHead ? result.head : head
        // The result of a repeated command has no head.
        if !result.hasHead {
            head.version = result.version
            head.tagCount = UInt32(tags.count)
            if result.hasDefaultRetention { head.retention = result.defaultRetention }
        }
        self.init(head)
        self.tags = tags
        if result.versioning != .never { version = try VersionID(stored: head.version) }
    }

    /// Lets a command apply to this version only, with this ACL and, if they were read, these tags.
    var expected: ProtoExpectedVersion {
        var expected = ProtoExpectedVersion()
        expected.version = head.version
        expected.etag = head.etag
        expected.modifiedMs = head.modifiedMs
        expected.checksAccess = true
        if let access { expected.access = access }
        if let tags { expected.tags.tags = tags }
        return expected
    }
}

extension ObjectStoreError {
    /// A look-up found no key, no such version, or a delete marker.
    package var isAbsence: Bool {
        switch self {
        case .noSuchKey, .noSuchVersion, .deleteMarker: true
        default: false
        }
    }
}
