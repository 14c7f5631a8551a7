import Core
import Foundation
import Messages

extension ModelCatalogue.State {
    /// How far a proposer's clock may be ahead of the leader's in a bucket with object lock.
    private static let clockLeadMax: Int64 = 15 * 60_000

    /// - Parameter ids: For new versions, by the index of their target: ids are opaque, so a model
    ///   that is compared with a catalogue takes that catalogue's.
    mutating func apply(_ command: ProtoRangeCommand, ids: [Int: Data] = [:]) -> ProtoRangeResult {
        let time = ModelBucket.Time(proposer: command.timeMs, leader: command.leaderTimeMs)
        switch command.kind {
        case .putObject(let put):
            let new = ModelBucket.Version(head: put.head, body: put.body, tags: put.tags.tags)
            let result = change(put.bucket, at: time) {
                $1 = $0.write(new, to: put.key, if: put.precondition, id: ids[0], at: time)
            }
            if result.failure == .none { missing += put.missing }
            return result
        case .deleteObjects(let deletion):
            return change(deletion.bucket, at: time) { $1 = $0.apply(deletion, ids, time) }
        case .deleteVersions(let deletion):
            return change(deletion.bucket, at: time) { bucket, result in
                result.outcomes = deletion.targets.enumerated().map {
                    bucket.delete($1, owner: deletion.owner, id: ids[$0], at: time)
                }
            }
        case .expireVersions(let batch):
            return change(batch.bucket, at: time) { bucket, result in
                result.outcomes = batch.expiries.enumerated().map {
                    bucket.expire($1, id: ids[$0], at: time)
                }
            }
        case .updateVersion(let update):
            return change(update.bucket, at: time) { $1.failure = $0.update(update, at: time) }
        case .setVersioning(let setting):
            return change(setting.bucket) { $1.failure = $0.apply(setting) }
        case .setObjectLock(let setting):
            return change(setting.bucket) { $1.failure = $0.apply(setting) }
        case .replaceHead(let head): return change(head.bucket) { $1.failure = $0.apply(head) }
        case .setObjectAccess(let acl): return change(acl.bucket) { $1.failure = $0.apply(acl) }
        case .completeUpload(let completion): return complete(completion, id: ids[0], at: time)
        default: return .with { $0.failure = applyWithoutVersions(command.kind) }
        }
    }

    /// - Parameter time: Of a command that a wrong clock must not get into a bucket with lock.
    private mutating func change(
        _ id: UInt64, at time: ModelBucket.Time? = nil,
        _ body: (inout ModelBucket, inout ProtoRangeResult) -> Void
    ) -> ProtoRangeResult {
        guard !fenced.contains(id) else { return .with { $0.failure = .noSuchBucket } }
        if let time, contents[id]?.settings.isLockEnabled == true,
            time.proposer > time.leader + Self.clockLeadMax
        {
            return .with { $0.failure = .clockAhead }
        }
        var result = ProtoRangeResult()
        body(&contents[id, default: ModelBucket()], &result)
        return result
    }

    private mutating func applyWithoutVersions(
        _ kind: ProtoRangeCommand.OneOf_Kind?
    ) -> ProtoCatalogueFailure {
        switch kind {
        case .createUpload(let creation):
            guard !fenced.contains(creation.bucket) else { return .noSuchBucket }
            let bucket = contents[creation.bucket] ?? ModelBucket()
            if let failure = bucket.refusal(of: creation.upload.head) { return failure }
            uploads[creation.upload.id] = .init(bucket: creation.bucket, upload: creation.upload)
        case .putPart(let put):
            guard uploads[put.upload]?.isCompleted == false else { return .noSuchUpload }
            uploads[put.upload]?.parts[put.part.number] = put.part
            missing += put.missing
        case .abortUpload(let abortion):
            guard uploads[abortion.upload]?.isCompleted == false else { return .noSuchUpload }
            uploads[abortion.upload] = nil
        case .fenceBucket(let fence):
            let isUploading = uploads.values.contains {
                $0.bucket == fence.bucket && !$0.isCompleted
            }
            guard contents[fence.bucket]?.keys.isEmpty ?? true, !isUploading else {
                return .bucketNotEmpty
            }
            fenced.insert(fence.bucket)
        case .confirmFence(let fence): confirmed.insert(fence.bucket)
        default: return .invalidCommand
        }
        return .none
    }

    private mutating func complete(
        _ completion: ProtoCompleteUpload, id: Data?, at time: ModelBucket.Time
    ) -> ProtoRangeResult {
        guard var upload = uploads[completion.upload], !upload.isCompleted else {
            return .with { $0.failure = .noSuchUpload }
        }
        var offset: UInt64 = 0
        var parts: [UInt32: ProtoPart] = [:]
        for wanted in completion.parts {
            guard var part = upload.parts[wanted.number], part.etag == wanted.etag else {
                return .with { $0.failure = .invalidPart }
            }
            part.offset = offset
            offset += part.size
            parts[part.number] = part
        }
        var body = ProtoBody()
        body.multipart.upload = completion.upload
        body.multipart.partCount = UInt32(parts.count)
        let new = ModelBucket.Version(head: completion.head, body: body, tags: completion.tags.tags)
        let result = change(completion.bucket, at: time) {
            $1 = $0.write(new, to: completion.key, if: completion.precondition, id: id, at: time)
        }
        guard result.failure == .none else { return result }
        upload.parts = parts
        upload.isCompleted = true
        uploads[completion.upload] = upload
        return result
    }
}

extension ModelBucket {
    fileprivate mutating func apply(
        _ deletion: ProtoDeleteObjects, _ ids: [Int: Data], _ time: Time
    ) -> ProtoRangeResult {
        var result = ProtoRangeResult()
        for (index, key) in deletion.keys.enumerated() {
            if let failure = refusal(by: deletion.precondition, key) {
                return .with { $0.failure = failure }
            }
            let outcome = delete(.with { $0.key = key }, owner: "", id: ids[index], at: time)
            if settings.versioning != .never { result.outcomes.append(outcome) }
        }
        return result
    }

    fileprivate mutating func apply(_ command: ProtoSetVersioning) -> ProtoCatalogueFailure {
        if settings.isLockEnabled, command.versioning != .enabled { return .invalidBucketState }
        settings.versioning = command.versioning
        return .none
    }

    fileprivate mutating func apply(_ command: ProtoSetObjectLock) -> ProtoCatalogueFailure {
        guard command.enablesVersioning || settings.versioning == .enabled else {
            return .invalidBucketState
        }
        settings = .with {
            ($0.versioning, $0.isLockEnabled) = (.enabled, true)
            if command.hasDefaultRetention { $0.defaultRetention = command.defaultRetention }
        }
        return .none
    }

    fileprivate mutating func apply(_ command: ProtoReplaceHead) -> ProtoCatalogueFailure {
        guard settings.versioning == .never else { return .needsNewVersion }
        guard let old = object(command.key) else { return .noSuchKey }
        guard old.head.etag == command.ifEtag, old.head.modifiedMs == command.ifModifiedMs
        else { return .preconditionFailed }
        guard !command.hasExpected || old.matches(command.expected) else { return .versionChanged }
        change(nil, of: command.key) {
            $0.head.headers = command.headers
            $0.head.userMetadata = command.userMetadata
            $0.head.modifiedMs = command.modifiedMs
            if command.hasAccess { $0.head.access = command.access } else { $0.head.clearAccess() }
            if command.hasTags { $0.tags = command.tags.tags }
        }
        return .none
    }

    fileprivate mutating func apply(_ command: ProtoSetObjectAccess) -> ProtoCatalogueFailure {
        let id = command.hasVersion ? command.version : nil
        if let (failure, _) = absence(of: id, command.key) { return failure }
        guard let old = version(id, of: command.key), old.head.etag == command.ifEtag,
            old.head.modifiedMs == command.ifModifiedMs, old.head.access == command.ifAccess
        else { return .preconditionFailed }
        guard !command.hasExpected || old.matches(command.expected) else { return .versionChanged }
        change(id, of: command.key) {
            if command.hasAccess { $0.head.access = command.access } else { $0.head.clearAccess() }
        }
        return .none
    }
}
