import Core
import Foundation
import Messages
import SQLite

/// Applies the steps of a restore or a rewind. Each is an ordinary write or delete: it has events,
/// is replicated, respects locks and the quota, and enters the history itself.
extension RangeChange {
    func apply(_ command: ProtoApplyUndo) throws(SQLiteError) -> RangeResult {
        if let refusal = try undoRefusal(in: command.bucket) { return refusal }
        var outcomes: [ProtoDeleteOutcome] = []
        for step in command.steps {
            let failure: ProtoCatalogueFailure = try apply(step, in: command.bucket)
            outcomes.append(.with { $0.failure = failure })
        }
        return RangeResult(.with { $0.outcomes = outcomes })
    }

    func commit(_ command: ProtoCommitCopy) throws(SQLiteError) -> RangeResult {
        let step: ProtoUndoStep = command.step
        if let refusal = try undoRefusal(in: command.bucket) ?? sweepFenceRefusal(step.body) {
            return refusal
        }
        let change = try BucketChange(self, bucket: command.bucket)
        let head: ProtoObjectHead = change.restoredHead(step.head)
        let precondition = ProtoPrecondition.with { $0.expected = step.expected }
        let result: RangeResult
        if case .multipart(let body) = step.body.kind {
            var upload = ProtoCompleteUpload()
            (upload.bucket, upload.key, upload.upload) = (command.bucket, step.key, body.upload)
            (upload.head, upload.tags, upload.parts) = (head, step.tags, command.parts)
            upload.precondition = precondition
            result = try complete(upload, isCopy: true)
        } else {
            var put = ProtoPutObject()
            (put.bucket, put.key, put.head, put.tags) = (command.bucket, step.key, head, step.tags)
            (put.body, put.missing, put.precondition) = (step.body, command.missing, precondition)
            result = try self.put(put)
        }
        // A repeated command must get the same result, and the ledger keeps no head.
        return result.isDone ? .done : result
    }

    private func undoRefusal(in bucket: UInt64) throws(SQLiteError) -> RangeResult? {
        if try isFenced(bucket) { return RangeResult(.noSuchBucket) }
        let change = try BucketChange(self, bucket: bucket)
        guard !change.isMigrating else {
            return RangeResult(
                .invalidBucketState, "Nothing can be undone until the bucket's migration has ended."
            )
        }
        return change.clockRefusal
    }

    private func apply(_ step: ProtoUndoStep, in bucket: UInt64) throws(SQLiteError)
        -> ProtoCatalogueFailure
    {
        var deletion = ProtoDeleteVersions()
        deletion.bucket = bucket
        switch step.action {
        case .move: return try move(step, in: bucket)
        case .edit:
            var edit = ProtoReplaceHead()
            (edit.bucket, edit.key, edit.expected) = (bucket, step.key, step.expected)
            (edit.ifEtag, edit.ifModifiedMs) = (step.expected.etag, step.expected.modifiedMs)
            (edit.headers, edit.userMetadata) = (step.head.headers, step.head.userMetadata)
            (edit.modifiedMs, edit.tags) = (step.head.modifiedMs, step.tags)
            if step.head.hasAccess { edit.access = step.head.access }
            // The ACL stays as it is, so it must be the one that the step was planned by.
            edit.expected.checksAccess = true
            if step.head.hasAccess { edit.expected.access = step.head.access }
            return try replaceHead(edit).failure == .none ? .none : .versionChanged
        case .remove:
            deletion.targets = [.with { ($0.key, $0.expected) = (step.key, step.expected) }]
        case .unhide:
            let table = VersionTable(connection: connection)
            guard try table.find(bucket, step.key, version: step.head.version) != nil else {
                return .versionChanged
            }
            deletion.targets = step.markers.map { id in
                // The null version may have become an object.
                .with { ($0.key, $0.version, $0.expected.isAbsent) = (step.key, id, true) }
            }
        default: return .invalidCommand
        }
        return try delete(deletion).failure
    }

    private func move(_ step: ProtoUndoStep, in bucket: UInt64) throws(SQLiteError)
        -> ProtoCatalogueFailure
    {
        guard historyTime > 0 else { return .versionChanged }
        var change = try BucketChange(self, bucket: bucket)
        let history: ProtoHistory = try change.loadHistory()
        guard let holder = try histories.row(step.holder, of: history.id), holder.holdsObject,
            holder.version.key == step.key, holder.version.etag == step.head.etag,
            holder.version.size == step.head.size,
            try !isUnreadable(holder.address(in: history))
        else { return .versionChanged }
        var head: ProtoObjectHead = change.restoredHead(step.head)
        switch try change.admit(head, key: step.key, if: .with { $0.expected = step.expected }) {
        case .refused(let result): return result.failure
        case .admitted(let write):
            let body: ProtoBody = try change.table.body(of: holder.version)
            head.content = try change.takeBody(of: holder)
            _ = try change.commit(write, as: .put, head: head, tags: step.tags, body: body)
            // Conversion leaves the history out, so the body may have an earlier layout.
            try queueConversion(of: body.chunked.chunks, bucket, step.key)
            guard case .multipart(let multipart) = body.kind else { return .none }
            var upload = ProtoCompleteUpload()
            (upload.bucket, upload.key) = (bucket, step.key)
            (upload.upload, upload.head) = (multipart.upload, head)
            try queueConversion(of: upload)
            return .none
        }
    }
}

extension BucketChange {
    fileprivate func restoredHead(_ planned: ProtoObjectHead) -> ProtoObjectHead {
        var head: ProtoObjectHead = planned
        (head.committedUs, head.content) = (0, 0)
        // The bucket's default retention then applies, as to any new version.
        if !LockRules.isInEffect(head.retention, at: range.clocks, bypassing: false) {
            head.clearRetention()
        }
        // Other stores order replicas by their time, and would put this one behind its successors.
        if settings.isReplicated { head.modifiedMs = range.time }
        return head
    }
}
