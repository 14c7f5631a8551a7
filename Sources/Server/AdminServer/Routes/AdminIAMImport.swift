import Access
import AdminAPI
import ClusterClient
import ClusterView
import Core
import Foundation
import IAM
import Logging
import Messages
import MinIO
import ObjectStore
import S3

/// The route of `dstnode migrate import-iam`: reads the cluster, plans, and commits the steps.
struct AdminIAMImport: AdminHandlers {
    /// Another request has changed what the plan was based on.
    private struct Conflict: Error {}

    private static let attemptsMax = 4
    private static let commandsInFlightMax = 64

    let context: AdminContext
    let keys: AccessKeys
    let rootAccessKey: String?
    var isTakeover = false

    func register(in router: inout AdminRouter) {
        router.on(adminAPI.iamImport.run) { try await run($0) }
    }

    private func run(_ call: AdminCall<IAMImportRequest, IAMImportReport>) async throws
        -> IAMImportReport
    {
        let memory = try await context.objects(for: call.caller).reserveMemory(
            MinIOLimits.memoryBytes)
        defer { withExtendedLifetime(memory) {} }
        let request = try call.body()
        let archive = try await Self.offload { try Self.archive(of: request) }
        return try await run(archive, request)
    }

    /// - Parameter request: Only its options are used.
    func run(_ archive: IAMArchive, _ request: IAMImportRequest) async throws -> IAMImportReport {
        var firstReport: IAMImportReport?
        for _ in 0..<Self.attemptsMax {
            let target = try await target(request.account ?? UserName.builtIn)
            let plan = try await Self.offload {
                try ImportPlan(
                    archive, target: target, rootUser: request.rootUser,
                    allowedBuckets: request.allowedBuckets ?? [])
            }
            // A later plan would report as unchanged what an earlier attempt has imported.
            if firstReport?.failedCredentials != plan.report.failedCredentials {
                firstReport = plan.report
            }
            var report = firstReport ?? plan.report
            report.isDryRun = request.isDryRun
            if !request.isDryRun {
                do { try await apply(plan, on: target.directory) } catch is Conflict { continue }
                log(report)
            }
            return report
        }
        throw S3Error(
            .operationAborted,
            "Other requests keep changing the account, and the import is incomplete. Run it again.")
    }

    /// A large archive takes seconds of CPU, which must not hold up other requests.
    private static func offload<Value: Sendable>(
        _ work: @escaping @Sendable () throws -> Value
    ) async throws -> Value {
        try await withCheckedThrowingContinuation { continuation in
            Thread.detachNewThread { continuation.resume(with: Result(catching: work)) }
        }
    }

    private static func archive(of request: IAMImportRequest) throws(S3Error) -> IAMArchive {
        guard let bytes = Base64.decode(request.archive) else {
            throw S3Error(.invalidRequest, "The archive must be in Base64.")
        }
        do { return try IAMArchive(zip: bytes) } catch {
            throw S3Error(
                .invalidRequest,
                "The archive is invalid, and nothing was changed: \(error). Create it with "
                    + "`mc admin cluster iam export`.")
        }
    }

    func target(_ name: String) async throws -> ImportTarget {
        let revision = try await currentRevision()
        let isCurrent = await context.follower.wait(atMost: ClusterClientLimits.adminWaitTimeout) {
            $0.revision >= revision
        }
        guard isCurrent else { throw S3Error.noContact }
        guard let account = context.access.account(nameOrID: name) else {
            throw S3Error(
                .invalidRequest,
                "There is no account \(IAMSyntax.quoted(name)). Create it with `dstnode account create`."
            )
        }
        let cluster = context.follower.state
        var target = ImportTarget(
            account: account, directory: try await context.access.directory(),
            now: context.clocks.wall)
        target.rootAccessKey = rootAccessKey
        target.isTakeover = isTakeover
        target.buckets = Array(cluster.bucketsByName.values)
        for (id, record) in cluster.accessKeys {
            var key = ImportKey(record)
            if target.isImported(record) {
                key.secret = keys.entry(id)?.secret ?? ""
                let policy = try await context.access.policy(
                    ofKey: id, revision: record.policyRevision)
                key.policy = policy?.text ?? []
            }
            target.keys[id] = key
        }
        return target
    }

    private func currentRevision() async throws -> UInt64 {
        try await context.system.query(.findDeleted(.init())).deleted.revision
    }

    private func apply(_ plan: ImportPlan, on directory: IAMDirectory) async throws {
        let creations = try plan.keysToCreate.map(creation)
        var command = ProtoChangeIAM()
        (command.account, command.timeline) = (plan.report.account, directory.timeline)
        command.ifRevision = directory.revision
        func commit(_ changes: [IAMChange]) async throws {
            for change in changes {
                (command.put, command.delete) = (change.put, change.delete)
                command.ifRevision = try await propose(
                    .changeIam(command), conflict: .preconditionFailed)
            }
        }
        try await propose(
            all: plan.keysToDelete.map { id in .deleteAccessKey(.with { $0.id = id }) },
            conflict: .noSuchAccessKey)
        try await commit(plan.changes)
        // `invalidCommand` is the catalogue's failure for an id that is taken.
        try await propose(all: creations, conflict: .invalidCommand)
        try await commit(plan.deletions)
        try await context.waitUntilInEffect(try await currentRevision())
    }

    private func creation(of key: ImportKey) throws -> ProtoSystemCommand.OneOf_Kind {
        let nonce = Randomness.system.bytes(BlockCipher.nonceBytes)
        guard let secret = keys.encrypt(secret: key.secret, id: key.record.id, nonce: nonce) else {
            throw S3Error(.serviceUnavailable, "This gateway cannot encrypt access keys yet.")
        }
        var command = ProtoCreateAccessKey()
        (command.key, command.policy) = (key.record, Data(key.policy))
        command.key.encryptedSecret = secret
        return .createAccessKey(command)
    }

    private func propose(
        all commands: [ProtoSystemCommand.OneOf_Kind], conflict: ProtoCatalogueFailure
    ) async throws {
        try await withThrowingTaskGroup(of: UInt64.self) { group in
            for (index, command) in commands.enumerated() {
                if index >= Self.commandsInFlightMax { _ = try await group.next() }
                group.addTask { try await propose(command, conflict: conflict) }
            }
            try await group.waitForAll()
        }
    }

    private func propose(
        _ command: ProtoSystemCommand.OneOf_Kind, conflict: ProtoCatalogueFailure
    ) async throws -> UInt64 {
        let result = try await context.system.result(of: command)
        if result.failure == conflict { throw Conflict() }
        try AdminCatalogue.check(result.failure, result.detail)
        return result.revision
    }

    private func log(_ report: IAMImportReport) {
        var metadata: Logger.Metadata = ["account": "\(report.account)"]
        for outcome in IAMImportReport.Outcome.allCases {
            metadata[outcome.rawValue] = "\(report.entities.count { $0.outcome == outcome })"
        }
        context.logger.notice("IAM entities imported from MinIO", metadata: metadata)
    }
}
