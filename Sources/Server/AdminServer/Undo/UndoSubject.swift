import Access
import AdminAPI
import ClusterClient
import ClusterView
import Core
import Messages
import ObjectStore
import S3

/// A bucket, which may be deleted, with its history.
struct UndoSubject: Sendable {
    let name: String
    let history: ProtoHistory
    /// `nil` while the bucket is deleted.
    let bucket: BucketInfo?

    var id: String { UndoCursor.text(ofID: history.id) }
    /// The id under which its range knows it now.
    var current: BucketID { BucketID(rawValue: history.bucket) }
    var owner: String { bucket?.owner ?? history.deleted.owner }

    /// In microseconds. The return of a deleted bucket does not count as its creation.
    var createdAt: Int64 {
        guard history.returnedUs == 0 else { return history.createdMs * 1000 }
        return (bucket?.created.milliseconds ?? history.deleted.createdMs) * 1000
    }

    /// The earliest instant that it can be rewound to; `.max` while its window is off. A catalogue
    /// that was restored or recovered lacks the changes just before its timeline began.
    func completeSince(in state: ClusterState) -> Int64 {
        max(history.completeUs, Int64(clamping: state.timeline) * 1000)
    }

    /// Whether the account that owned the bucket still exists, and not just another with its name.
    func hasOwner(in state: ClusterState) -> Bool {
        let user: String = UserName.user(ofOwner: owner)
        return bucket != nil || user == UserName.builtIn
            || state.users[user]?.createdMs == history.deleted.ownerCreatedMs
    }

    func report(in state: ClusterState) -> UndoBucket {
        var report = UndoBucket(name: name, id: id, owner: UserName.user(ofOwner: owner))
        report.windowMilliseconds = history.effectiveWindowMs
        report.hasOwnWindow = history.hasWindowMs
        report.versions = UInt64(clamping: history.versions)
        report.bytes = UInt64(clamping: history.bytes)
        if history.effectiveWindowMs > 0 {
            // Rounded up, so that a rewind to exactly this time is accepted.
            report.completeSinceMilliseconds =
                (max(completeSince(in: state), createdAt) + 999) / 1000
        }
        if bucket == nil { report.deletedMilliseconds = history.deleted.deletedUs / 1000 }
        if history.hasUnfinished { report.unfinished = history.unfinished.command }
        return report
    }
}

extension ProtoHistory {
    /// A returning bucket keeps its record of the deletion until its first change.
    var isFenced: Bool { hasDeleted && returnedUs <= deleted.deletedUs }
}

/// Finds the buckets that have or had a name.
struct UndoSubjects: Sendable {
    private static let pagesMax: Int = 1_000

    let context: AdminContext

    /// - Returns: `nil` if no bucket has the name now.
    func live(_ name: String) async throws -> UndoSubject? {
        let response: ProtoSystemResponse = try await context.system.response(
            to: .getBucket(.with { $0.name = name }))
        if response.failure == .noSuchBucket { return nil }
        try AdminCatalogue.check(response.failure, response.detail)
        guard !response.bucket.hasRestore else {
            throw S3Error(.invalidBucketState, "Bucket \(name) is being restored from a backup.")
        }
        let bucket = BucketInfo(response.bucket)
        let history: ProtoHistory = try await context.objects.history(of: bucket.id)
        return history.isFenced ? nil : UndoSubject(name: name, history: history, bucket: bucket)
    }

    /// The deleted ones from the oldest to the newest, and then the present one. Never empty.
    ///
    /// - Parameter id: Narrows them down to one.
    func all(named name: String, id: UInt64?) async throws -> [UndoSubject] {
        let present: UndoSubject? = try await live(name)
        if let present, present.history.id == id { return [present] }
        var deleted: [ProtoHistory] = []
        if let id {
            deleted = [try await context.objects.history(of: BucketID(rawValue: id))]
        } else {
            for range in context.follower.state.ranges {
                deleted += try await histories(in: range.startBucket, deletedAs: name)
            }
        }
        let all: [UndoSubject] =
            deleted.filter { $0.deleted.name == name && $0.id != present?.history.id }
            .sorted { $0.deleted.deletedUs < $1.deleted.deletedUs }
            .map { UndoSubject(name: name, history: $0, bucket: nil) }
            + (id == nil ? present.map { [$0] } ?? [] : [])
        guard !all.isEmpty, !name.isEmpty else {
            throw S3Error(
                .noSuchBucket,
                "There is no bucket \(name.printable)\(id == nil ? "" : " with this id"), and the "
                    + "undo history has no deleted one. `dstnode undo list` shows those it has.")
        }
        return all
    }

    /// The bucket that an application or `DEFAULT_BUCKETS` has created in place of a deleted one.
    /// It can take the objects only if that shows them to no one but their old account.
    func successor(of deleted: UndoSubject) async throws -> UndoSubject? {
        guard deleted.bucket == nil, deleted.hasOwner(in: context.follower.state),
            let present = try await live(deleted.name),
            UserName.user(ofOwner: present.owner) == UserName.user(ofOwner: deleted.owner),
            let access = try await context.access.bucket(named: deleted.name),
            access.info.id == present.current
        else { return nil }
        let rules = try BucketRules(access)
        return rules.policy == nil && rules.acl == nil && !present.history.settings.hasConsumers_p
            ? present : nil
    }

    /// The bucket that a restore or a rewind with this time can mean.
    static func choose(from all: [UndoSubject], at time: Int64, isRewind: Bool) throws(S3Error)
        -> UndoSubject
    {
        let fitting: [UndoSubject] = all.filter { subject in
            let history: ProtoHistory = subject.history
            if subject.bucket == nil, history.deleted.deletedUs < time { return false }
            if isRewind { return subject.createdAt <= time }
            return subject.bucket == nil || history.oldestUs > 0
                || history.settings.versioning != .never
        }
        return try only(of: fitting.isEmpty ? all.suffix(1) : fitting)
    }

    /// Refuses to guess among several.
    static func only(of subjects: [UndoSubject]) throws(S3Error) -> UndoSubject {
        if subjects.count == 1 { return subjects[0] }
        let choices: [String] = subjects.suffix(10).map {
            $0.bucket != nil
                ? "\($0.id) (the present one)"
                : "\($0.id) (deleted at \(UndoTime.format($0.history.deleted.deletedUs / 1000 * 1000)))"
        }
        throw S3Error(
            .invalidRequest,
            "Several buckets have had this name. Choose one with --id: "
                + "\(choices.joined(separator: ", ")).")
    }

    private func histories(in range: BucketID, deletedAs name: String) async throws
        -> [ProtoHistory]
    {
        var query = ProtoListHistories.with { ($0.onlyDeleted, $0.deletedName) = (true, name) }
        var found: [ProtoHistory] = []
        for _ in 0..<Self.pagesMax {
            let list: ProtoHistoryList = try await context.objects.checkedQuery(
                .listHistories(query), bucket: range
            ).histories
            found += list.histories
            guard list.hasNext else { return found }
            query.from = list.next
        }
        throw S3Error(.invalidRequest, "Too many buckets were deleted to search them: give --id.")
    }
}
