import ClusterView
import Core
import Foundation
import Messages

/// Why `LifecycleWorker` stopped work on a bucket early. The pass resumes later at the same page.
enum LifecycleError: Error, Equatable, CustomStringConvertible {
    /// The rules have changed, the bucket was deleted, or the cluster is on hold. Not a failure.
    case superseded
    case noSecondClock
    case unanswered
    case refused(String)

    var description: String {
        switch self {
        case .superseded: "the rules have changed, or the cluster is on hold"
        case .noSecondClock: "no storage node has confirmed the time"
        case .unanswered: "the range did not respond, or its leader has changed"
        case .refused(let reason): reason
        }
    }
}

/// The catalogue queries and commands by which `LifecycleWorker` applies one bucket's rules. Before
/// each batch of deletions it checks that the rules are unchanged, and that the cluster is not on
/// hold (a pause of all background deletion).
struct LifecycleCatalogue: Sendable {
    let context: CoordinatorContext
    let bucket: ProtoBucket
    let range: RangeID

    /// The bucket's lifecycle configuration, read from the system range's leader and confirmed by a
    /// second replica. `revision` is that of all the bucket's configuration documents; pass it to
    /// `expire` and `abort`.
    func rules() async throws -> (document: [UInt8], revision: UInt64) {
        let response = try await context.confirmedResponse(
            to: .with { $0.getDocuments.bucket = bucket.id })
        try Self.check(response.failure, response.detail)
        guard let stored = response.documents.documents.first(where: { $0.kind == .lifecycle })
        else {
            throw LifecycleError.superseded
        }
        return (Array(stored.content), response.documents.revision)
    }

    func page(_ query: ProtoRangeQuery) async throws -> ProtoWalkPage {
        guard let response = try await context.consensus.queryAsLeader(range, query) else {
            throw LifecycleError.unanswered
        }
        try Self.check(response.failure, response.detail)
        return response.page
    }

    /// - Parameter now: The command's timestamp, by which the range decides whether an object
    ///   lock's retention has ended.
    func expire(
        _ expiries: [ProtoExpiry], by revision: UInt64, now: WallTime
    ) async throws -> LifecycleCounts {
        try await confirm(revision)
        let result = await propose {
            $0.timeMs = now.milliseconds
            $0.expireVersions = .with {
                $0.bucket = bucket.id
                $0.expiries = expiries
            }
        }
        guard let result else { throw LifecycleError.unanswered }
        try Self.check(result.failure, result.detail)
        var counts = LifecycleCounts()
        for (expiry, outcome) in zip(expiries, result.outcomes) {
            counts.add(outcome, of: expiry.action)
        }
        return counts
    }

    /// Aborts multipart uploads concurrently, with one command each.
    func abort(
        _ uploads: ArraySlice<ProtoWalkUpload>, by revision: UInt64
    ) async throws -> LifecycleCounts {
        try await confirm(revision)
        let results = await withTaskGroup(of: ProtoRangeResult?.self) { group in
            for upload in uploads {
                let command = ProtoAbortUpload.with {
                    $0.bucket = bucket.id
                    $0.key = upload.key
                    $0.upload = upload.upload
                }
                group.addTask { await propose { $0.abortUpload = command } }
            }
            return await group.reduce(into: [ProtoRangeResult?]()) { $0.append($1) }
        }
        var counts = LifecycleCounts()
        for result in results {
            guard let result else { throw LifecycleError.unanswered }
            if result.failure == .noSuchUpload {
                counts.changed += 1
            } else {
                try Self.check(result.failure, result.detail)
                counts.uploads += 1
            }
        }
        return counts
    }

    /// Throws if the cluster is on hold, or the bucket or its documents have changed since
    /// `revision`. It reads from the system range's leader, because the mirror (this node's
    /// in-memory copy of that range) may lack a hold or new rules.
    private func confirm(_ revision: UInt64) async throws {
        let state = try await leaderState.state(since: context.mirror.state)
        let current = state.bucketsByName[bucket.name]
        guard !state.hold.isSet, current?.id == bucket.id, current?.documentsRevision == revision
        else { throw LifecycleError.superseded }
    }

    private var leaderState: LeaderStateReader {
        LeaderStateReader(
            consensus: context.consensus, mirror: context.mirror, pool: context.pool,
            clocks: context.clocks)
    }

    private func propose(
        _ fill: @Sendable (inout ProtoRangeCommand) -> Void
    ) async -> ProtoRangeResult? {
        await SystemProposal.propose(range, context.consensus, context.clocks, context.logger, fill)
    }

    private static func check(
        _ failure: ProtoCatalogueFailure, _ detail: String
    ) throws(LifecycleError) {
        if failure == .noSuchBucket { throw .superseded }
        if failure != .none { throw .refused(failure.summary(detail)) }
    }
}
