import Core
import Foundation
import Messages
import ObjectStore

/// What clients see of one version, or of a key's current version, during a migration.
struct VisibleVersion: Sendable {
    /// The response to GetObject that the range would give if everything were copied.
    var response: ProtoRangeResponse
    /// The response that it gives.
    var stored: ProtoRangeResponse
    /// Set if the bytes are only at the source.
    var remote: RemoteVersion?
    /// As in ``SourceObject``.
    var headETag: String?

    init(stored: ProtoRangeResponse) { (response, self.stored) = (stored, stored) }

    /// `nil` for a delete marker too.
    var info: ObjectInfo? { response.failure == .none ? ObjectInfo(response.object.head) : nil }

    /// Whether a command would find the same version in the range, metadata aside.
    var isStored: Bool {
        if response.failure == .none { return remote == nil && response.foundID == stored.foundID }
        // Some stores report a delete marker as a missing key.
        return stored.failure != .none
            && (!response.hasMarker || response.foundID == stored.foundID)
    }

    /// Lets a command apply only to this version, or this delete marker. Below a delete marker
    /// there may be a version that has not been copied.
    var expected: ProtoExpectedVersion {
        var expected = ProtoExpectedVersion()
        expected.version = stored.foundID ?? Data()
        expected.isAbsent = stored.failure != .none
        expected.etag = stored.object.head.etag
        expected.modifiedMs =
            expected.isAbsent ? stored.marker.modifiedMs : stored.object.head.modifiedMs
        return expected
    }

    mutating func showAbsence(isNamed: Bool, marker: ProtoDeleteMarker? = nil) {
        response.kind = nil
        response.failure = !isNamed ? .noSuchKey : marker == nil ? .noSuchVersion : .isDeleteMarker
        if let marker { response.marker = marker } else { response.clearMarker() }
    }

    /// Shows the source's version: its metadata, and the stored bytes if they are the same.
    mutating func show(_ version: RemoteVersion, isNamed: Bool) {
        let new = version.object.head
        let copy = stored.object.head
        var found = stored.object
        headETag = version.object.headETag
        let isCopy =
            stored.failure == .none && copy.version == new.version && copy.etag == new.etag
            && copy.size == new.size && copy.modifiedMs / 1_000 == new.modifiedMs / 1_000
        if isCopy {
            (found.head.headers, found.head.userMetadata) = (new.headers, new.userMetadata)
            (found.head.retention, found.head.legalHold) = (new.retention, new.legalHold)
            if new.tagCount > 0 { found.head.tagCount = new.tagCount }
        } else {
            remote = version
            found = ProtoObjectFound()
            found.head = new
            // The source does not say whether a named version is current.
            found.noncurrentMs = isNamed ? 1 : 0
        }
        if let tags = version.object.tags {
            // Commands compare tags in their stored order.
            if Set(tags) != Set(found.tags.tags) { found.tags.tags = tags }
            found.head.tagCount = UInt32(tags.count)
        }
        (response.failure, response.object) = (.none, found)
        response.clearMarker()
    }
}

/// Of a response to GetObject.
extension ProtoRangeResponse {
    /// Of the version or delete marker; `nil` if there is neither.
    var foundID: Data? {
        hasMarker ? marker.version : failure == .none ? object.head.version : nil
    }

    var isImported: Bool { marker.hasOrigin || object.head.hasOrigin }
    var isEdited: Bool { object.head.origin.isEdited || marker.origin.isEdited }

    /// Whether nothing at the source can change it. An edited version can get a newer one there.
    func isFinal(for query: ProtoGetObject) -> Bool {
        guard migration != 0 else { return true }
        if isEdited { return query.hasVersion || versioning == .never }
        return foundID != nil && !isImported
    }
}
