import Core
import Foundation
import Messages

/// A folder whose keys the source may hide from every listing, because an object has its name.
package struct SuspectFolder: Equatable, Sendable {
    /// With the final slash.
    package let prefix: [UInt8]
    /// Whether some keys are known to be in it.
    package let hasKeys: Bool

    package init(prefix: [UInt8], hasKeys: Bool) { (self.prefix, self.hasKeys) = (prefix, hasKeys) }
}

/// The versions and delete markers of one key, at the source and here, newest first.
package struct KeyHistory: Equatable, Sendable {
    /// It may be invalid as an ``ObjectKey``.
    package let key: [UInt8]
    package var source: [ProtoListedVersion]
    /// Including those that clients wrote.
    package var local: [ProtoListedVersion]
    /// The ids of versions that a client has written, deleted or edited here.
    package var overridden: Set<Data>
    /// A side has more than ``ImportBounds/versionsPerKeyMax``, and its oldest are left out.
    package var isTruncated = false
    /// Set at the first key that gives cause for it.
    package var suspect: SuspectFolder?

    package init(key: [UInt8], source: [ProtoListedVersion], local: [ProtoListedVersion]) {
        (self.key, self.source, self.local) = (key, source, local)
        overridden = Set(local.lazy.filter { !$0.hasOrigin || $0.origin.isEdited }.map(\.version))
    }

    package init(key: [UInt8], source: VersionStream.Group?, local: VersionStream.Group?) {
        self.init(key: key, source: source?.versions ?? [], local: local?.versions ?? [])
        isTruncated = source?.isTruncated == true || local?.isTruncated == true
    }

    /// The ids that the source lists and that are not stored here.
    var missing: [Data] {
        let stored = Set(local.lazy.map(\.version))
        return source.map(\.version).filter { !stored.contains($0) }
    }

    /// Adds versions that the source has although its listing omits them, by their times.
    mutating func insert(unlisted: [ProtoListedVersion]) {
        var rest = unlisted.sorted { $0.modifiedMs > $1.modifiedMs }[...]
        var merged: [ProtoListedVersion] = []
        for listed in source {
            while let next = rest.first, next.modifiedMs >= listed.modifiedMs {
                merged.append(rest.removeFirst())
            }
            merged.append(listed)
        }
        source = merged + rest
    }
}

extension ProtoListedVersion {
    /// Whether both describe the same write. An id alone does not: the null version is replaced.
    func isSameWrite(as other: Self) -> Bool {
        isMarker == other.isMarker && modifiedMs == other.modifiedMs
            && (isMarker || (etag == other.etag && size == other.size))
    }
}
