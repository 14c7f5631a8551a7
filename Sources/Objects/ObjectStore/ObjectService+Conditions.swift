import Core
import Foundation
import Messages

extension ObjectService {
    /// Commits a write whose conditions the catalogue cannot evaluate, by compare-and-swap.
    ///
    /// It reads the object and evaluates the conditions here. The commit then requires the same
    /// ETag, or that the object still does not exist. A condition on the modification time is not
    /// implied by the ETag, so it requires the exact version.
    func commitAfterLookup(
        _ kind: ProtoRangeCommand.OneOf_Kind, bucket: BucketID, conditions: WriteConditions
    ) async throws(ObjectStoreError) -> ProtoRangeResult {
        for _ in 0..<ObjectStoreLimits.conflictAttemptsMax {
            var pinned = WriteConditions()
            if let info = try await current(kind.key, in: bucket) {
                try conditions.check(info)
                pinned.ifMatch = info.etag
                if conditions.modified != nil { pinned.expected = info.expected }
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

    /// Returns the same command with this precondition.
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
    /// Whether a condition cannot be expressed in ``proto``, so that the gateway must evaluate it.
    var needsLookup: Bool { !ifNoneMatch.isEmpty || size != nil || modified != nil }

    /// The error to report when the catalogue finds that a condition does not hold.
    var failure: ObjectStoreError {
        let headers = [
            (ifNoneMatchAny, "If-None-Match"), (ifMatch != nil, "If-Match"),
            (size != nil, "x-amz-if-match-size"),
            (modified != nil, "x-amz-if-match-last-modified-time"),
        ]
        return .preconditionFailed(condition: headers.first(where: \.0)?.1 ?? "If-Match")
    }

    /// Evaluates the conditions against an object that was read, as the catalogue does at apply.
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
        // In the proto, an empty string means no condition, and a very long one could push the
        // command over its size limit. Replace both with a pair of quotes, which no ETag matches.
        let sizes = 1...ObjectStoreLimits.etagBytesMax
        proto.ifMatch = ifMatch.map { sizes.contains($0.utf8.count) ? $0 : "\"\"" } ?? ""
        proto.ifNoneMatchAny = ifNoneMatchAny
        if let expected { proto.expected = expected }
        return proto
    }
}
