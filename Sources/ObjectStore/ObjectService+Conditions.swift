import Core
import Foundation
import Messages

extension ObjectService {
    /// Commits a write whose conditions the catalogue cannot evaluate. They are evaluated against
    /// the object as read, and the commit requires that ETag, or that there is still no object. All
    /// of them depend on the content alone, so they hold at the commit too.
    func commitAfterLookup(
        _ kind: ProtoRangeCommand.OneOf_Kind, bucket: BucketID, conditions: WriteConditions
    ) async throws(ObjectStoreError) -> ProtoRangeResult {
        for _ in 0..<ObjectStoreLimits.headAttemptsMax {
            var pinned = WriteConditions()
            do throws(ObjectStoreError) {
                var lookup = ProtoGetObject()
                lookup.bucket = bucket.rawValue
                lookup.key = kind.key
                let info = ObjectInfo(try await ask(.getObject(lookup), bucket: bucket).object.head)
                try conditions.check(info)
                pinned.ifMatch = info.etag
            } catch .noSuchKey where conditions.ifMatch == nil {
                pinned.ifNoneMatchAny = true
            }
            do throws(ObjectStoreError) {
                return try await commit(kind.requiring(pinned.proto), bucket: bucket)
            } catch .preconditionFailed, .noSuchKey {
                continue
            }
        }
        throw .conditionalConflict
    }
}

extension ProtoRangeCommand.OneOf_Kind {
    /// The key of a conditional write.
    fileprivate var key: Data {
        switch self {
        case .putObject(let command): command.key
        case .completeUpload(let command): command.key
        case .deleteObjects(let command) where command.keys.count == 1: command.keys[0]
        default: preconditionFailure("only a write of one key has conditions")
        }
    }

    fileprivate func requiring(_ precondition: ProtoPrecondition) -> Self {
        switch self {
        case .putObject(var command):
            command.precondition = precondition
            return .putObject(command)
        case .completeUpload(var command):
            command.precondition = precondition
            return .completeUpload(command)
        case .deleteObjects(var command):
            command.precondition = precondition
            return .deleteObjects(command)
        default: preconditionFailure("only a write of one key has conditions")
        }
    }
}

extension WriteConditions {
    /// Some of them have no form in ``proto``.
    var needsLookup: Bool { !ifNoneMatch.isEmpty || size != nil }

    /// What the catalogue checks at apply, against an object that was read.
    func check(_ info: ObjectInfo) throws(ObjectStoreError) {
        if ifNoneMatchAny || ifNoneMatch.contains(info.etag) {
            throw .preconditionFailed(condition: "If-None-Match")
        }
        if let size, size != info.size {
            throw .preconditionFailed(condition: "x-amz-if-match-size")
        }
        guard let ifMatch, ifMatch != "*", ifMatch != info.etag else { return }
        throw .preconditionFailed(condition: "If-Match")
    }

    var proto: ProtoPrecondition {
        var proto = ProtoPrecondition()
        // Empty stands for no condition there; no object has an empty ETag, nor one of quotes.
        // Nor one so long that it could push a command over its limit.
        let sizes = 1...ObjectStoreLimits.etagBytesMax
        proto.ifMatch = ifMatch.map { sizes.contains($0.utf8.count) ? $0 : "\"\"" } ?? ""
        proto.ifNoneMatchAny = ifNoneMatchAny
        return proto
    }
}
