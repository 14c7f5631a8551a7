import Core
import Foundation
import Messages

extension ObjectService {
    /// Commits a write whose conditions the catalogue cannot evaluate. They are evaluated against
    /// the object as read, and the commit requires that ETag, or that there is still no object. One
    /// that depends on more than the content requires that very version.
    func commitAfterLookup(
        _ kind: ProtoRangeCommand.OneOf_Kind, bucket: BucketID, conditions: WriteConditions
    ) async throws(ObjectStoreError) -> ProtoRangeResult {
        for _ in 0..<ObjectStoreLimits.headAttemptsMax {
            var pinned = WriteConditions()
            if let info = try await current(kind.key, in: bucket) {
                try conditions.check(info)
                pinned.ifMatch = info.etag
                if conditions.modified != nil {
                    try requireVersions()
                    pinned.expected = info.expected
                }
            } else {
                guard conditions.ifMatch == nil else { throw .noSuchKey }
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
    var key: Data {
        switch self {
        case .putObject(let command): command.key
        case .completeUpload(let command): command.key
        case .deleteObjects(let command) where command.keys.count == 1: command.keys[0]
        default: preconditionFailure("only a write of one key has conditions")
        }
    }

    func requiring(_ precondition: ProtoPrecondition) -> Self {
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
    var needsLookup: Bool { !ifNoneMatch.isEmpty || size != nil || modified != nil }

    /// The error where the catalogue has found that one of them does not hold.
    var failure: ObjectStoreError {
        let headers = [
            (ifNoneMatchAny, "If-None-Match"), (ifMatch != nil, "If-Match"),
            (size != nil, "x-amz-if-match-size"),
            (modified != nil, "x-amz-if-match-last-modified-time"),
        ]
        return .preconditionFailed(condition: headers.first(where: \.0)?.1 ?? "If-Match")
    }

    /// What the catalogue checks at apply, against an object that was read.
    package func check(_ info: ObjectInfo) throws(ObjectStoreError) {
        if ifNoneMatchAny || ifNoneMatch.contains(info.etag) {
            throw .preconditionFailed(condition: "If-None-Match")
        }
        if let size, size != info.size {
            throw .preconditionFailed(condition: "x-amz-if-match-size")
        }
        if let modified, modified.seconds != info.modified.seconds {
            throw .preconditionFailed(condition: "x-amz-if-match-last-modified-time")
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
        if let expected { proto.expected = expected }
        return proto
    }
}
