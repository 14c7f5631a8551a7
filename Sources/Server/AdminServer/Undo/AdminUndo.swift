import AdminAPI
import Audit
import ClusterView
import Core
import Foundation
import Logging
import Messages
import ObjectStore
import S3

/// The routes of `dstnode undo`. All state is in the catalogue, so each request may reach another
/// gateway.
struct AdminUndo: AdminHandlers {
    private let context: AdminContext
    private let subjects: UndoSubjects
    private let tasks: UndoTasks

    private var state: ClusterState { context.follower.state }

    init(context: AdminContext) {
        self.context = context
        subjects = UndoSubjects(context: context)
        tasks = UndoTasks(clocks: context.clocks)
    }

    func register(in router: inout AdminRouter) {
        router.on(adminAPI.undo.buckets) { try await buckets($0.query()) }
        router.on(adminAPI.undo.list) { try await list($0.name, $0.query()) }
        router.on(adminAPI.undo.restore) { try await undo($0, isRewind: false) }
        router.on(adminAPI.undo.rewind) { try await undo($0, isRewind: true) }
        router.on(adminAPI.undo.purge) { try await purge($0) }
        router.on(adminAPI.undo.setWindow) { try await setWindow($0) }
    }

    /// As a shell needs it.
    static func quoted(_ word: String) -> String {
        let isPlain: Bool = word.allSatisfy {
            $0.isASCII && ($0.isLetter || $0.isNumber || "/._-".contains($0))
        }
        return isPlain ? word : "'" + word.replacing("'", with: #"'\''"#) + "'"
    }

    // MARK: Listing

    private func buckets(_ query: S3Query) async throws -> UndoBucketList {
        let from: UInt64 = try query["after"].map { try UndoCursor.id($0) } ?? 0
        let since: Int64 = try since(in: query)
        let list: ProtoHistoryList = try await context.objects.checkedQuery(
            .listHistories(.with { $0.from = from }), bucket: BucketID(rawValue: from)
        ).histories
        let state: ClusterState = state
        let known: [UInt64: ProtoBucket] = Dictionary(state.bucketsByName.map { ($1.id, $1) }) {
            $1
        }
        let buckets: [UndoBucket] = list.histories.compactMap { history in
            let bucket: ProtoBucket? = history.isFenced ? nil : known[history.bucket]
            let isRecent: Bool = history.hasDeleted && history.deleted.deletedUs >= since
            guard bucket != nil || isRecent else { return nil }
            return UndoSubject(
                name: bucket?.name ?? history.deleted.name, history: history,
                bucket: bucket.map { BucketInfo($0) }
            ).report(in: state)
        }
        let nextRange: UInt64? = state.ranges.map(\.startBucket.rawValue).first { $0 > from }
        return UndoBucketList(
            buckets: buckets, next: (list.hasNext ? list.next : nextRange).map(UndoCursor.text))
    }

    private func list(_ name: String, _ query: S3Query) async throws -> RemovedObjectList {
        let given: UndoCursor? = try query["after"].map { try UndoCursor($0) }
        let id: UInt64? = try given?.history ?? query["id"].map { try UndoCursor.id($0) }
        let all: [UndoSubject] = try await subjects.all(named: name, id: id)
        let subject: UndoSubject = try UndoSubjects.only(of: all.suffix(1))
        let since: Int64 = try since(in: query)
        let (entries, next) = try await removed(
            from: subject, prefix: query["prefix"] ?? "",
            at: given ?? UndoCursor(history: subject.history.id, time: since))
        var list = RemovedObjectList(
            bucket: subject.report(in: state), objects: entries.map(Self.object), next: next)
        if all.count > 1 { list.earlierBuckets = all.dropLast().map { $0.report(in: state) } }
        return list
    }

    private func since(in query: S3Query) throws -> Int64 {
        try query["since"].map { try UndoTime.parse($0, now: context.clocks.wall) } ?? 0
    }

    private func removed(from subject: UndoSubject, prefix: String, at cursor: UndoCursor)
        async throws -> (entries: [ProtoRemovedEntry], next: String?)
    {
        guard let position = try? ProtoRemovedCursor(serializedBytes: cursor.position) else {
            throw S3Error(.invalidRequest, "The cursor is not one from an earlier response.")
        }
        var query = ProtoListRemoved()
        (query.bucket, query.prefix) = (subject.history.bucket, try Self.bytes(ofPrefix: prefix))
        (query.sinceUs, query.from) = (cursor.time, position)
        let list: ProtoRemovedList = try await context.objects.checkedQuery(
            .listRemoved(query), bucket: subject.current
        ).removed
        var next: UndoCursor = cursor
        next.position = try list.next.serializedData()
        return (list.entries, list.hasNext ? next.text : nil)
    }

    private static func bytes(ofPrefix prefix: String) throws(S3Error) -> Data {
        guard prefix.utf8.count <= Limits.objectKeyBytesMax else { throw S3Error(.keyTooLong) }
        return Data(prefix.utf8)
    }

    private static func object(_ entry: ProtoRemovedEntry) -> RemovedObject {
        var object = RemovedObject(
            key: String(decoding: entry.key, as: UTF8.self),
            cause: RemovedObject.Cause(rawValue: "\(entry.cause)") ?? .deleted)
        object.versionId = VersionID(bytes: entry.version).flatMap { $0.isNull ? nil : "\($0)" }
        (object.size, object.modifiedMilliseconds) = (entry.size, entry.modifiedMs)
        object.removedMilliseconds = entry.removedUs / 1000
        (object.isMissing, object.isLost) = (entry.isMissing, entry.isLost)
        return object
    }

    // MARK: Changing

    private func undo(_ call: AdminCall<UndoRequest, UndoPage>, isRewind: Bool) async throws
        -> UndoPage
    {
        let request: UndoRequest = try call.body()
        // Being an administrator, which --to needs, does not imply the right to undo.
        if request.to != nil { try await call.caller.require(.undoChanges, audit: call.audit) }
        let run = try await UndoRun(context, bucket: call.name, request, isRewind: isRewind)
        let selection: String = request.keys.map { " (\($0.count) selected keys)" } ?? ""
        try await call.audit(run.command + (request.dryRun == true ? " --dry-run" : "") + selection)
        return try await run.page(for: call.caller, tasks: tasks)
    }

    private func purge(_ call: AdminCall<PurgeRequest, UndoPage>) async throws -> UndoPage {
        let request: PurgeRequest = try call.body()
        let given: UndoCursor? = try request.cursor.map { try UndoCursor($0) }
        let id: UInt64? = try given?.history ?? request.id.map { try UndoCursor.id($0) }
        let subject: UndoSubject = try UndoSubjects.only(
            of: await subjects.all(named: call.name, id: id))
        let prefix: String = request.prefix ?? ""
        let command: String =
            "dstnode undo purge \(Self.quoted(subject.name + "/" + prefix)) --id \(subject.id)"
        try await call.audit(command + (request.dryRun == true ? " --dry-run" : ""))
        guard !state.hold.isSet else {
            throw S3Error(
                .invalidRequest,
                "The cluster is on hold, which keeps everything that was deleted. Run "
                    + "`dstnode hold release` first.")
        }
        let start = UndoCursor(history: subject.history.id, time: 0)
        var page = UndoPage(bucket: subject.report(in: state))
        page.start = start.text
        if subject.bucket != nil, subject.history.settings.versioning != .never {
            page.notes = ["Noncurrent versions are part of the bucket, and stay."]
        }
        guard request.dryRun == true else {
            let result: ProtoRangeResult = try await context.objects.changeHistory(
                of: subject.current, .purge(try Self.bytes(ofPrefix: prefix)))
            page.purged = UInt64(clamping: result.purged.versions)
            page.bytes = UInt64(clamping: result.purged.bytes)
            // The record of a deleted bucket goes with its last row.
            let rest: ProtoHistory = try await context.objects.history(
                of: BucketID(rawValue: subject.history.id))
            page.next = result.deletedCount > 0 && rest.oldestUs > 0 ? start.text : nil
            context.logger.notice("undo history purged", metadata: ["command": "\(command)"])
            return page
        }
        let (entries, next) = try await removed(from: subject, prefix: prefix, at: given ?? start)
        let held: [ProtoRemovedEntry] = entries.filter {
            $0.cause != .deleteMarker && $0.cause != .metadataReplaced
        }
        (page.purged, page.bytes) = (UInt64(held.count), held.reduce(0) { $0 + $1.size })
        page.changes = held.prefix(UndoPage.examplesMax).map {
            UndoPage.Change(key: String(decoding: $0.key, as: UTF8.self), action: .purge)
        }
        page.next = next
        return page
    }

    private func setWindow(_ call: AdminCall<UndoWindowChange, UndoBucket>) async throws
        -> UndoBucket
    {
        let request: UndoWindowChange = try call.body()
        let text: String = request.window
        var change = ProtoChangeHistory.BucketWindow()
        if let window = UndoWindow.parse(text) {
            change.windowMs = window
        } else if text.lowercased() != "default" {
            throw S3Error(
                .invalidRequest,
                "A bucket's window is default, or \(UndoWindow.rule); "
                    + "'\(text.prefix(100).printable)' is not.")
        }
        try await call.audit("dstnode undo window \(Self.quoted(call.name)) \(Self.quoted(text))")
        guard let subject = try await subjects.live(call.name) else { throw S3Error(.noSuchBucket) }
        let window: Int64 = change.hasWindowMs ? change.windowMs : state.undoWindowMilliseconds
        if request.confirmed != true, subject.history.versions > 0,
            window < subject.history.effectiveWindowMs
        {
            throw S3Error(
                .invalidRequest,
                "Bucket \(subject.name) has removed objects, and a shorter window destroys those "
                    + "that are older than it. Add --yes to accept that.")
        }
        try await context.objects.changeHistory(of: subject.current, .bucketWindow(change))
        context.logger.notice(
            "undo window of a bucket changed",
            metadata: ["bucket": "\(call.name)", "value": "\(text)"])
        guard let changed = try await subjects.live(call.name) else { throw S3Error(.noSuchBucket) }
        return changed.report(in: state)
    }
}

extension AdminCall {
    /// Records what the body asks for, before anything is changed.
    fileprivate func audit(_ command: String) async throws {
        audit?.names(resource: name, related: command)
        try await audit?.admit()
    }
}
