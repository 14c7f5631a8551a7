import Core
import Foundation
import Messages
import S3

/// The result of looking up one version of an object: its metadata, where its bytes are, and, after
/// ``unlocked(by:at:)``, the keys to read them.
struct FoundVersion: Sendable {
    private(set) var info: ObjectInfo
    /// Empty unless the query requested it.
    let body: ProtoBody
    private(set) var encryption = BodyEncryption.standard
    /// Replaces ``body`` if a migration has not copied the version from its source store yet.
    var remote: (any RemoteObject)?
    /// The ETag that the source store returns for HEAD, if it differs from the one for GET.
    var headETag: String?
    private(set) var remoteParts: [ProtoPart] = []

    /// - Throws: The response's failure, or ``ObjectStoreError/deleteMarker(_:modified:isNamed:)``.
    init(_ response: ProtoRangeResponse, to query: ProtoGetObject) throws(ObjectStoreError) {
        if response.hasMarker {
            throw .deleteMarker(
                try VersionID(stored: response.marker.version),
                modified: WallTime(milliseconds: response.marker.modifiedMs),
                isNamed: query.hasVersion)
        }
        let found = response.object
        if let error = ObjectStoreError(response.failure, detail: response.detail) { throw error }
        var info = ObjectInfo(found.head)
        if response.versioning != .never {
            info.version = try VersionID(stored: found.head.version)
        }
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

    /// Verifies that the request has the right SSE-C key, or none if none is needed, and fetches
    /// the SSE-KMS key. Required before the body or a checksum is read.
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
        // The result has no head (metadata record) if the range recognized the command as a retry.
        if !result.hasHead {
            head.version = result.version
            head.tagCount = UInt32(tags.count)
            if result.hasDefaultRetention { head.retention = result.defaultRetention }
        }
        self.init(head)
        self.tags = tags
        if result.versioning != .never { version = try VersionID(stored: head.version) }
    }

    /// A precondition that matches only this version, with this ACL and, if they were read, these
    /// tags.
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
    /// Whether a lookup found no key, no such version, or a delete marker.
    package var isAbsence: Bool {
        switch self {
        case .noSuchKey, .noSuchVersion, .deleteMarker: true
        default: false
        }
    }
}
