import AdminAPI
import Core
import Delivery
import DeliveryJobs
import HTTPServer
import Messages
import ObjectStore
import Replication
import S3

/// MinIO's remote targets, for `mc replicate`. Each belongs to one bucket, and becomes a target of
/// type `s3` that is limited to one remote bucket.
struct MinIORemoteTargets: AdminHandlers {
    let context: AdminContext
    let targets: AdminTargets

    private var directory: TargetDirectory { targets.monitor.delivery.targets }

    func register(in router: inout AdminRouter) {
        func on(
            _ line: String,
            _ handler: @escaping @Sendable (MinIOCall, BucketRemotes) async throws -> Reply
        ) {
            router.minIO(line, .administer, resource: "bucket") { call in
                let remotes = try await BucketRemotes(
                    of: context.objects.bucket(call.bucketName), context.objects,
                    targets.monitor.delivery, now: context.clocks.wall)
                do { return try await handler(call, remotes) } catch let error as InvalidTarget {
                    throw S3Error(.invalidRequest, error.description)
                }
            }
        }
        on("GET /list-remote-targets") { try await list($1, type: $0.query()["type"] ?? "") }
        on("PUT /set-remote-target") { call, remotes in
            let request = try RemoteTargetRequest(await call.decrypted(context).body)
            let change: TargetChange = try request.change(call.query())
            return try call.query()["update"] == "true"
                ? .json(await update(request, change, in: remotes))
                : .json(await add(request, change, to: remotes))
        }
        on("DELETE /remove-remote-target") { call, remotes in
            try await remove(call.query()["arn"] ?? "", from: remotes)
            return Reply(204)
        }
    }

    private func list(_ remotes: BucketRemotes, type: String) async throws -> Reply {
        let listed: [BucketRemotes.Remote] = ["", "replication"].contains(type) ? remotes.all : []
        let responds: [Bool] = try await listed.concurrentMap(AdminLimits.confirmationsInFlightMax)
        {
            guard let definition = try? directory.decrypt($0.target) else { return false }
            return try await targets.check(
                definition, connects: true, within: AdminLimits.linkProbeTimeout) == nil
        }
        return try .json(object: zip(listed, responds).map(remotes.document))
    }

    /// - Returns: The ARN. Further rules for the same destination get the same.
    private func add(
        _ request: RemoteTargetRequest, _ change: TargetChange, to remotes: BucketRemotes
    ) async throws -> String {
        var change: TargetChange = change
        change.accounts = [remotes.bucket.user]
        let known: BucketRemotes.Remote? = remotes.all.first {
            $0.target.url == request.url && $0.destination == request.targetbucket
        }
        if let known, known.queue != nil {
            let region: String? = change.options?["region"]
            guard try directory.decrypt(known.target).secrets == change.secrets,
                [0, known.target.bytesPerSecond].contains(change.bytesPerSecond),
                region == nil || region == known.target.optionsByName["region"]
            else {
                throw InvalidTarget(
                    "The remote target exists already, with another key, region or bandwidth. "
                        + "Change it with `mc replicate update`.")
            }
            return known.arn
        }
        let target: ProtoTarget = known?.target ?? .with { $0.name = remotes.newTargetName() }
        try await store(change, in: target, for: request.targetbucket, remotes.bucket)
        return BucketRemotes.arn(of: target.name, request.targetbucket)
    }

    private func update(
        _ request: RemoteTargetRequest, _ change: TargetChange, in remotes: BucketRemotes
    ) async throws -> String {
        guard let remote = remotes.all.first(where: { $0.arn == request.arn }),
            remote.destination == request.targetbucket
        else { throw AdminTargets.unknown(request.arn ?? "", as: "remote target") }
        guard remotes.owns(remote.target) else {
            throw InvalidTarget(
                "Other buckets can use this target too. Change it with `dstnode target update`.")
        }
        try await store(change, in: remote.target, for: remote.destination, remotes.bucket)
        return remote.arn
    }

    /// Checks the destination first, so that a mistake leaves no target behind and breaks none.
    private func store(
        _ change: TargetChange, in target: ProtoTarget, for destination: String,
        _ bucket: BucketInfo
    ) async throws {
        let settings = try await context.objects.settings(of: bucket)
        guard settings.versioning == .enabled else {
            throw InvalidTarget("The bucket needs versioning. Run `mc version enable` first.")
        }
        guard target.revision != 0 || !bucket.readsThrough else {
            throw InvalidTarget("The bucket cannot be replicated until its migration has ended.")
        }
        if change.secrets != nil {
            let edit = try TargetEdit(change, to: TargetDefinition(target, secrets: [:])) { "" }
            let spec = ProtoConsumerSpec(
                kind: .replication, target: target, bucket: bucket, destination: destination)
            try await DestinationCheck.run(
                spec, of: bucket.id, needsLock: settings.isLockEnabled, at: edit.definition)
        }
        _ =
            target.revision == 0
            ? try await targets.add(target.name, change)
            : try await targets.update(target.name, change)
    }

    /// `mc replicate rm` calls this after it has removed a rule. A target from `dstnode target add`
    /// is no longer a remote target of the bucket by then, and is kept.
    private func remove(_ arn: String, from remotes: BucketRemotes) async throws {
        guard let remote = remotes.all.first(where: { $0.arn == arn }) else {
            let name: Substring? = arn.split(separator: ":").dropLast().last
            if try await directory.target(named: String(name ?? "")) != nil { return }
            throw AdminTargets.unknown(arn, as: "remote target")
        }
        guard remote.queue == nil, remotes.owns(remote.target) else {
            throw InvalidTarget("The remote target stays, because another rule uses it.")
        }
        try await targets.remove(remote.target.name, force: false)
    }
}
