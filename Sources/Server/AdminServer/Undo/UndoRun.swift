import Access
import AdminAPI
import ClusterView
import Core
import Foundation
import Logging
import Messages
import ObjectStore
import S3

/// Serves one page of a restore or a rewind: finds the buckets, refuses what cannot be done right,
/// and reports the changes.
struct UndoRun: Sendable {
    /// An unfinished run with an age as its time is resumed at its instant for this long.
    static let resumeMilliseconds: Int64 = 24 * 3_600_000
    private static let censusPollsMax: Int = 20

    private let context: AdminContext
    private let request: UndoRequest
    private let isRewind: Bool
    private let source: UndoSubject
    /// The bucket that is changed; `nil` if ``UndoRequest/to`` does not exist yet.
    private let destination: UndoSubject?
    private let cursor: UndoCursor
    private let isResumed: Bool

    private var state: ClusterState { context.follower.state }
    private var prefix: String { request.prefix ?? "" }
    private var isInPlace: Bool { destination?.history.id == source.history.id }
    private var acceptsIncomplete: Bool { request.acceptIncomplete == true }

    init(_ context: AdminContext, bucket name: String, _ request: UndoRequest, isRewind: Bool)
        async throws
    {
        (self.context, self.request, self.isRewind) = (context, request, isRewind)
        let subjects = UndoSubjects(context: context)
        let given: UndoCursor? = try request.cursor.map { try UndoCursor($0) }
        let time: Int64 = try given?.time ?? UndoTime.parse(request.time, now: context.clocks.wall)
        let id: UInt64? = try given?.history ?? request.id.map { try UndoCursor.id($0) }
        let all: [UndoSubject] = try await subjects.all(named: name, id: id)
        source = try UndoSubjects.choose(from: all, at: time, isRewind: isRewind)
        if let other = request.to {
            destination = try await subjects.live(other)
        } else {
            destination = try await subjects.successor(of: source) ?? source
        }
        let run: ProtoUndoRun = destination?.history.unfinished ?? ProtoUndoRun()
        isResumed =
            given == nil && run.request == Self.identity(of: request, source, isRewind: isRewind)
            && context.clocks.wall.milliseconds < run.startedMs + Self.resumeMilliseconds
        cursor =
            given ?? UndoCursor(history: source.history.id, time: isResumed ? run.timeUs : time)
    }

    /// Names the bucket, the prefix, the instant and the options.
    var command: String {
        let words: [String] =
            ["dstnode", "undo", isRewind ? "rewind" : "restore"]
            + [AdminUndo.quoted(source.name + (prefix.isEmpty ? "" : "/" + prefix))]
            + [isRewind ? "--at" : "--since", UndoTime.format(cursor.time), "--id", source.id]
            + (request.to.map { ["--to", AdminUndo.quoted($0)] } ?? [])
            + (acceptsIncomplete ? ["--accept-incomplete"] : [])
        return words.joined(separator: " ")
    }

    private static func identity(of request: UndoRequest, _ source: UndoSubject, isRewind: Bool)
        -> String
    {
        let fields: [String] =
            ["\(isRewind)", source.id, request.time, request.prefix ?? "", request.to ?? ""]
            + (request.keys ?? [])
        return Hex.encode(Digest.of(Array(fields.debugDescription.utf8), .sha256))
    }

    func page(for caller: AdminCaller, tasks: UndoTasks) async throws -> UndoPage {
        try checkRequest()
        try await checkBuckets()
        try await checkRights(of: caller)
        var page = UndoPage(bucket: source.report(in: state))
        page.time = UndoTime.format(cursor.time)
        page.start = UndoCursor(history: cursor.history, time: cursor.time).text
        page.isIncomplete = !isRewind && request.keys == nil && laterStartOfHistory != nil
        page.notes = notes
        let objects: ObjectService = context.objects(for: caller)
        let result: UndoOperation.Page?
        do {
            if request.dryRun == true {
                result = try await operation(objects, into: destination?.bucket)
                    .plan(from: cursor.position)
            } else {
                let name: String = Self.identity(of: request, source, isRewind: isRewind)
                result = try await tasks.page(named: name + cursor.text) { try await run(objects) }
            }
        } catch let error as UndoOperation.Incomplete {
            throw incomplete(since: error.history.completeUs)
        }
        page.next = cursor.text
        guard let result else { return page }
        for change in result.changes { page.add(change) }
        var next: UndoCursor = cursor
        (next.position, next.hasFailed) = (result.next ?? Data(), hasFailed(with: result))
        page.next = result.next == nil ? nil : next.text
        return page
    }

    // MARK: Checks

    private func checkRequest() throws {
        let keys: [String] = request.keys ?? []
        guard request.keys?.isEmpty != true, keys.count <= ObjectStoreLimits.pageEntriesMax,
            keys.allSatisfy({ !$0.isEmpty && $0.utf8.starts(with: prefix.utf8) }),
            (keys + [prefix]).allSatisfy({ $0.utf8.count <= Limits.objectKeyBytesMax })
        else {
            throw S3Error(
                .invalidRequest,
                "A selection has 1 to 1,000 keys, all with the prefix. Keys and prefixes have at "
                    + "most \(Limits.objectKeyBytesMax) bytes.")
        }
        guard let other = request.to else { return }
        guard BucketName.isValid(other) else { throw S3Error(.invalidBucketName) }
        guard !isInPlace else {
            throw S3Error(.invalidRequest, "--to names the bucket itself: leave it out.")
        }
    }

    private func checkBuckets() async throws {
        func refusal(_ text: String) -> S3Error { S3Error(.invalidRequest, text) }
        let (name, history) = (source.name, source.history)
        guard [history, destination?.history].allSatisfy({ $0?.settings.migration ?? 0 == 0 })
        else {
            throw refusal("Nothing can be undone in a bucket until its migration has ended.")
        }
        if source.bucket == nil, history.deleted.deletedUs < cursor.time {
            let deleted: String = UndoTime.format(history.deleted.deletedUs)
            throw refusal("Bucket \(name) was deleted at \(deleted): give an earlier time.")
        }
        if history.effectiveWindowMs == 0, history.settings.versioning != .enabled,
            history.oldestUs == 0 && history.settings.versioning == .never
                || isRewind && isInPlace
        {
            throw refusal(
                "Undo is off for bucket \(name), so it keeps no removed objects. To keep them from "
                    + "now on, run `dstnode undo window \(name) 3d` or "
                    + "`dstnode settings set UNDO_WINDOW 3d`.")
        }
        if isRewind, cursor.time < source.createdAt {
            let created: String = UndoTime.format(source.createdAt)
            throw refusal("Bucket \(name) did not exist then: it was created at \(created).")
        }
        if isRewind, !acceptsIncomplete, cursor.time < source.completeSince(in: state) {
            throw incomplete(since: source.completeSince(in: state))
        }
        if destination?.bucket == nil { try await checkCreation() }
        try await checkChunks()
    }

    /// An undo moves objects without reading them, so it relies on the census to know which have
    /// lost their chunks. A run that has begun is not stopped by a node's restart.
    private func checkChunks() async throws {
        let state: ClusterState = state
        let isStrict: Bool = request.cursor == nil && !acceptsIncomplete
        let down: [NodeID] = state.nodes(of: .storage).map(\.id).filter {
            state.liveness[$0]?.state != .up
        }
        if isStrict, !down.isEmpty,
            FailureTolerance(of: state, live: Set(state.nodes.keys).subtracting(down)).nodes == -1
        {
            throw S3Error(
                .invalidRequest,
                "So many storage nodes are down that objects may come back unreadable. Start them, "
                    + "or remove them and run `dstnode fsck`. --accept-incomplete goes ahead anyway."
            )
        }
        // An older catalogue may have removed versions whose chunks have been deleted since.
        guard try await awaitCensus(state.timeline) else {
            throw S3Error(
                .invalidRequest,
                "The catalogue was restored or recovered, and its history has not been checked "
                    + "against the storage nodes yet. Run `dstnode fsck` first.")
        }
        guard isStrict, try await !awaitCensus(state.censusRequest) else { return }
        throw S3Error(
            .invalidRequest,
            "The cluster is checking whether chunks were lost, so objects may come back "
                + "unreadable. Run `dstnode fsck` first. --accept-incomplete goes ahead anyway.")
    }

    /// Waits a few seconds, which is enough for the census of a small cluster.
    ///
    /// - Returns: Whether the source's range has completed the census with this request number.
    private func awaitCensus(_ number: UInt64) async throws -> Bool {
        guard number > 0 else { return true }
        for _ in 0..<Self.censusPollsMax {
            let census: ProtoCensusStatus = try await context.objects.checkedQuery(
                .getCensus(.init()), bucket: source.current
            ).census
            if census.last.request >= number { return true }
            try await context.clocks.sleep(for: .milliseconds(500))
        }
        return false
    }

    /// A bucket is created only for the very account that owns or owned the source.
    private func checkCreation() async throws {
        if request.to == nil, try await UndoSubjects(context: context).live(source.name) != nil {
            throw S3Error(
                .bucketAlreadyExists,
                "Another bucket has the name \(source.name) now, and is not private to the same "
                    + "account. Add --to BUCKET to copy the objects into it or into a new bucket.")
        }
        guard !source.hasOwner(in: state) else { return }
        let user: String = UserName.user(ofOwner: source.owner)
        throw S3Error(
            .invalidRequest,
            "The account \(user.printable), which owned bucket \(source.name), has been deleted. "
                + "Create a bucket for the objects, and name it with --to.")
    }

    /// The right to undo does not lift a Deny of the writes and deletes that an undo consists of.
    private func checkRights(of caller: AdminCaller) async throws {
        guard !caller.identity.isRoot else { return }
        let name: String = request.to ?? source.name
        let rules: BucketRules =
            if destination?.bucket != nil, let bucket = try await context.access.bucket(named: name)
            {
                try BucketRules(bucket)
            } else {
                BucketRules(owner: UserName.user(ofOwner: source.owner))
            }
        var author = RuleAuthor(try await caller.authorizer(), bucket: name, rules: rules)
        let actions: [PolicyAction] = isRewind ? [.putObject, .deleteObject] : [.putObject]
        for keys in request.keys ?? [prefix] {
            do {
                try author.requireNoDenial(of: actions, on: RuleAuthor.Keys(prefix: keys.utf8))
            } catch {
                guard error.code == .accessDenied else { throw error }
                throw S3Error(
                    .accessDenied,
                    "A policy denies you \(actions.map(\.name).joined(separator: " or ")) on some "
                        + "keys in \(name)/\(keys.printable). Give a prefix without them, or ask "
                        + "an administrator.")
            }
        }
    }

    private func incomplete(since: Int64) -> S3Error {
        let reach: String =
            since == .max
            ? "is off. Add"
            : "is complete only since \(UndoTime.format(since)). Give a later time, or add"
        return S3Error(
            .invalidRequest,
            "The history of bucket \(source.name) \(reach) --accept-incomplete to rewind the keys "
                + "whose past is known.")
    }

    /// Since when the history is complete, if the bucket may have lost objects before that.
    private var laterStartOfHistory: Int64? {
        let since: Int64 = source.completeSince(in: state)
        return since != .max && since > max(cursor.time, source.createdAt) ? since : nil
    }

    private var notes: [String] {
        var notes: [String] = []
        let name: String = request.to ?? source.name
        if isResumed { notes.append("This continues an unfinished run, at the same instant.") }
        if destination?.bucket == nil {
            let owner: String = UserName.user(ofOwner: source.owner)
            notes.append(
                request.to != nil
                    ? "Bucket \(name) is created for account \(owner), private."
                    : "Bucket \(name) returns to account \(owner), private: without its policy, "
                        + "ACLs, tags and rules.")
        } else if state.bucketsByName[name]?.hasLifecycle_p == true {
            notes.append(
                "Bucket \(name) has lifecycle rules, and objects come back with their old age. "
                    + "Correct a rule that has expired them first.")
        }
        if request.to == nil, !isInPlace {
            notes.append("Bucket \(name) was deleted and created again: the new one gets copies.")
        }
        if isRewind, let history = destination?.history, history.effectiveWindowMs == 0,
            history.settings.versioning != .enabled
        {
            notes.append("Undo is off for bucket \(name): what this replaces there is lost.")
        }
        if let since = laterStartOfHistory {
            notes.append("The history is complete only since \(UndoTime.format(since)).")
        }
        return notes
    }

    // MARK: Running

    private func operation(_ objects: ObjectService, into bucket: BucketInfo?) -> UndoOperation {
        var query = ProtoPlanUndo()
        (query.bucket, query.prefix) = (source.history.bucket, Data(prefix.utf8))
        query.keys = Set((request.keys ?? []).map { Data($0.utf8) }).sorted {
            $0.lexicographicallyPrecedes($1)
        }
        (query.isRewind, query.timeUs, query.exports) = (isRewind, cursor.time, !isInPlace)
        if isInPlace, let bucket { query.bucket = bucket.id.rawValue }
        return UndoOperation(objects, query, into: bucket, acceptsIncomplete: acceptsIncomplete)
    }

    private func run(_ objects: ObjectService) async throws -> UndoOperation.Page {
        let bucket: BucketInfo = try await createdDestination()
        if cursor.position.isEmpty {
            var run = ProtoUndoRun()
            // No command line describes a selection, so it is not recorded as unfinished.
            (run.command, run.timeUs) = (request.keys == nil ? command : "", cursor.time)
            run.request = Self.identity(of: request, source, isRewind: isRewind)
            run.startedMs = context.clocks.wall.milliseconds
            try await objects.changeHistory(of: bucket.id, .beginRun(run))
            context.logger.notice(
                "undo started by an operator", metadata: ["command": "\(command)"])
        }
        let page = try await operation(objects, into: bucket).run(from: cursor.position)
        // A run with failures stays on record, so that its age means the same instant next time.
        if page.next == nil, request.keys == nil, !hasFailed(with: page) {
            try await objects.changeHistory(of: bucket.id, .endRun(command))
        }
        return page
    }

    private func hasFailed(with page: UndoOperation.Page) -> Bool {
        cursor.hasFailed || page.changes.contains { $0.failure != nil }
    }

    private func createdDestination() async throws -> BucketInfo {
        if let bucket = destination?.bucket { return bucket }
        var change = DocumentChange()
        change.put[.ownershipControls] = context.access.defaultOwnership?.document
        if request.to == nil { change.put.merge(source.history.deleted.protections) { $1 } }
        let bucket: BucketInfo =
            if let name = request.to {
                try await context.objects.createBucket(
                    name, owner: source.owner, documents: change.documents)
            } else {
                try await context.objects.bringBack(source.history, documents: change.documents)
            }
        // A gateway that still knows an earlier bucket of this name would apply its policy.
        try await context.waitUntilInEffect(bucket.documentsRevision)
        return bucket
    }
}

extension ProtoDeletedBucket {
    /// The documents with which the bucket returns.
    fileprivate var protections: [ProtoDocumentKind: [UInt8]] {
        let documents: [ProtoDocumentKind: [UInt8]] = [
            .ownershipControls: hasDefaultOwnership_p
                ? ObjectOwnership.bucketOwnerEnforced.document : Array(ownershipControls),
            .publicAccessBlock: hasDefaultBlock_p
                ? PublicAccessBlock.all.document : Array(publicAccessBlock),
            .encryption: Array(encryption),
        ]
        return documents.filter { !$0.value.isEmpty }
    }
}

extension UndoPage {
    fileprivate mutating func add(_ change: UndoOperation.Change) {
        let step: ProtoUndoStep = change.step
        let key = String(decoding: step.key, as: UTF8.self)
        if let reason = change.failure {
            failed += 1
            if failures.count < Self.examplesMax {
                failures.append(.init(key: key, reason: reason))
            }
            return
        }
        guard step.action != .undecided else { return undecided += 1 }
        let action: Change.Action =
            step.action == .remove ? .delete : step.expected.isAbsent ? .restore : .replace
        if action == .delete { deleted += 1 }
        if action == .restore { restored += 1 }
        if action == .replace { replaced += 1 }
        bytes += step.head.size
        if step.action == .copy { copiedBytes += step.head.size }
        if changes.count < Self.examplesMax { changes.append(.init(key: key, action: action)) }
    }
}
