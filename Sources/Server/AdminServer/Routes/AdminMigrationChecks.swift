import Access
import AdminAPI
import ClusterView
import Core
import Foundation
import Messages
import Migration
import MigrationJobs
import ObjectStore
import Placement
import S3

/// The steps of a migration's dry run and of `verify`. Each request may reach another gateway.
struct AdminMigrationChecks: AdminHandlers {
    let context: AdminContext
    let migration: MigrationService

    func register(in router: inout AdminRouter) {
        router.on(adminAPI.migrationChecks.survey, step(surveyScope))
        router.on(adminAPI.migrationChecks.surveyBucket, step(survey))
        router.on(adminAPI.migrationChecks.surveySpace, step(space))
        router.on(adminAPI.migrationChecks.verify, step(verifyScope))
        router.on(adminAPI.migrationChecks.verifyBucket) { call in
            try await step { [caller = call.caller] in try await verify($0, for: caller) }(call)
        }
    }

    private func step<Request: Decodable, Response>(
        _ run: @escaping @Sendable (Request) async throws -> Response
    ) -> AdminRouter.Handler<Request, Response, Response> {
        {
            do {
                return try await run($0.body())
            } catch SourceError.unavailable(let reason) {
                throw S3Error(
                    .serviceUnavailable, "The source is unavailable: \(reason.printable).")
            } catch let error as SourceError {
                throw S3Error(
                    .invalidRequest, "The source cannot be read: \(error.reason.printable).")
            }
        }
    }

    private func store(_ source: MigrationStart?) async throws -> any SourceStore {
        if let source { return try await migration.store(for: source) }
        guard try await migration.current().isActive else {
            if let volume = try await migration.endedVolume() { return volume }
            throw S3Error(
                .invalidRequest,
                "No migration is running. Name the source with --from, and its key in "
                    + "SOURCE_ACCESS_KEY and SOURCE_SECRET_KEY.")
        }
        return try await migration.store()
    }

    private func bucket(_ name: String) async throws -> BucketInfo? {
        guard BucketName.isValid(name) else { return nil }
        return try await context.access.bucket(named: name, isCurrent: true)?.info
    }

    // MARK: The dry run

    private func surveyScope(_ request: MigrationStart) async throws -> MigrationScope {
        var scope = MigrationScope()
        (scope.buckets, scope.refusals) = try await migration.check(request)
        // An invalid name is already listed among the refusals.
        scope.buckets = scope.buckets.filter { BucketName.isValid($0) }
        return scope
    }

    private func survey(_ request: MigrationSliceRequest) async throws -> MigrationSurveyPage {
        guard BucketName.isValid(request.bucket) else { throw S3Error(.invalidBucketName) }
        let state = context.follower.state
        let store = try await self.store(request.source)
        let bucket = try await self.bucket(request.bucket)
        var survey = BucketSurvey(
            store: store, target: migration.settingsTarget, objects: context.objects,
            clocks: context.clocks)
        survey.hidden = try await migration.current().hidden(in: request.bucket)
        var page = try await survey.page(
            request, of: bucket,
            profile: state.erasureProfile(of: state.bucketsByName[request.bucket] ?? ProtoBucket()))
        if request.cursor == nil, let bucket,
            let notice = try await migration.notice(of: bucket, at: store)
        {
            page.omissions.append(notice)
        }
        return page
    }

    private func space(_ request: MigrationSpaceRequest) async throws -> MigrationSpace {
        let survey: ClusterSurvey = try await surveyWithSpace()
        let state: ClusterState = survey.state
        // The undo history counts as free. With erasure coding, one copy is the lower bound.
        let copies = UInt64(state.codedPartitions.isEmpty ? state.replicationFactor : 1)
        let members = UInt64(max(1, state.nodes(of: .storage).count(where: \.isMember)))
        let history: UInt64 = UndoSurvey(survey).reclaimableBytes / members * copies
        func free(_ node: ClusterState.Node) -> UInt64 {
            state.liveness[node.id].map { $0.freeBytes + min($0.usedBytes, history) } ?? 0
        }
        // A node that is down counts with its last report: it gets its copies when it returns.
        let disks = state.nodes(of: .storage).filter(\.isMember).map {
            LayoutNode(
                id: $0.id, zone: $0.zone, machine: $0.machine,
                capacityBytes: SpaceReport.writableBytes(free: free($0)))
        }
        var capacity = ClusterCapacity(disks: disks, copies: state.targetReplicationFactor)
        capacity.coordinatorFreeBytes = state.coordinatorFreeBytes
        capacity.rangeObjects = Array(CatalogueSizeWarnings.objectCounts(survey).values)
        capacity.largestRangeBytes = survey.replies.map(\.disk.largestRangeBytes).max() ?? 0
        let running = try await migration.current()
        let account = UserName.user(
            ofOwner: request.account ?? (running.isActive ? running.account : ""))
        if let quota = state.accountLimits[account]?.quota {
            let buckets = state.bucketsByName.values.map { BucketInfo($0) }.filter {
                $0.user == account
            }
            let used = try await context.objects.usage(of: buckets).reduce(0) {
                $0 + $1.storedBytes
            }
            capacity.quotaLeftBytes = quota - min(quota, UInt64(used))
        }
        return capacity.space(for: request.demand, largest: request.largestBucket)
    }

    /// A gateway can be ready before the other nodes' heartbeats carry their free space.
    private func surveyWithSpace() async throws -> ClusterSurvey {
        // After the timeout, a storage node without a report counts as having no space.
        _ = await context.follower.wait(atMost: AdminLimits.spaceReportTimeout) {
            !$0.awaitsSpaceReport
        }
        let survey = try await context.surveyWithLeader()
        guard survey.state.coordinatorFreeBytes != nil else {
            throw S3Error(
                .serviceUnavailable,
                "No coordinator has reported its free space. Retry, or see `dstnode status`.")
        }
        return survey
    }

    // MARK: Verification

    private func verifyScope(_ request: MigrationVerifyRequest) async throws -> MigrationScope {
        let store = try await store(request.source)
        let last = try await migration.current()
        var names = request.buckets ?? []
        if let name = names.first(where: { !BucketName.isValid($0) }) {
            throw S3Error(.invalidBucketName, "\(name.prefix(64).printable) is not a bucket name.")
        }
        if names.isEmpty {
            let isSame = last.source.url == store.url
            if isSame { names = try await migration.buckets().map(\.name) }
            if !isSame || last.takesAllBuckets { names += try await store.buckets().map(\.name) }
        }
        var scope = MigrationScope()
        scope.buckets = Set(names).sorted()
        return scope
    }

    private func verify(_ request: MigrationSliceRequest, for caller: AdminCaller) async throws
        -> MigrationVerifyPage
    {
        let verifier = BucketVerifier(
            store: try await store(request.source), target: migration.settingsTarget,
            objects: context.objects(for: caller), access: context.access, clocks: context.clocks)
        let bucket = try await bucket(request.bucket)
        let needsRecord = request.cursor == nil && (bucket?.migration ?? .none) != .none
        return try await verifier.page(
            request, of: bucket,
            applied: needsRecord ? try await migration.appliedSettings(of: request.bucket) : Data(),
            migration: try await migration.current()
        ) {
            try await migration.buckets().first { $0.name == request.bucket }?.distinctCopies ?? 0
        }
    }
}

extension ClusterState {
    /// The least that any coordinator has reported.
    fileprivate var coordinatorFreeBytes: UInt64? {
        nodes(of: .coordinator).filter(\.isMember).compactMap { liveness[$0.id] }
            .filter(\.hasSpaceReport).map(\.freeBytes).min()
    }

    fileprivate var awaitsSpaceReport: Bool {
        coordinatorFreeBytes == nil
            || (nodes(of: .coordinator) + nodes(of: .storage)).filter(\.isMember).contains { node in
                liveness[node.id].map { $0.state == .up && !$0.hasSpaceReport } ?? true
            }
    }
}

extension ClusterState.Liveness {
    fileprivate var hasSpaceReport: Bool { freeBytes > 0 || usedBytes > 0 || isBelowReserve }
}
