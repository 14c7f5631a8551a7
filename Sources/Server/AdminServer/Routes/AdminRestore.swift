import Access
import AdminAPI
import BackupJobs
import ClusterClient
import ClusterView
import Core
import Foundation
import HTTPServer
import Messages
import NIOCore
import ObjectStore
import S3

/// Takes the records, rows and chunks that `dstnode backup restore` reads from a backup. All state
/// is in the catalogue, so each request may go to another gateway.
struct AdminRestore: AdminHandlers {
    let context: AdminContext
    let keys: AccessKeys

    func register(in router: inout AdminRouter) {
        router.on(
            adminAPI.restore.cluster,
            handler { request, reply, _ in
                if request.hasChange { try await change(request.change) }
                let state = context.follower.state
                reply.featureVersion = UInt32(state.featureVersion)
                if let restore = state.restore { reply.cluster = restore }
                if request.change.append.records.isEmpty { reply.buckets = state.restoringBuckets }
            })
        router.on(
            adminAPI.restore.bucket,
            handler { request, reply, _ in reply.state = try await step(request) })
        router.on(
            adminAPI.restore.chunks,
            handler { request, reply, caller in
                guard let bucket = try await bucket(of: request), bucket.hasRestore else {
                    throw Self.notInProgress
                }
                reply.chunks = try await RestoreWriter(context.objects(for: caller)).restore(
                    request.chunks, into: BucketInfo(bucket))
            })
    }

    private func handler(
        _ fill:
            @escaping @Sendable (ProtoRestoreRequest, inout ProtoRestoreReply, AdminCaller)
            async throws -> Void
    ) -> AdminRouter.Handler<ProtobufBody, ProtobufBody, Reply.Body> {
        {
            guard let request = try? ProtoRestoreRequest(serializedBytes: $0.bytes),
                request.chunks.count <= RestoreLimits.chunksMax, request.consumers.count <= 2,
                request.change.append.records.count <= RestoreLimits.recordsMax
            else { throw S3Error(.invalidRequest, "The body is not a request of a restore.") }
            var reply = ProtoRestoreReply()
            try await fill(request, &reply, $0.caller)
            return .bytes(ByteBuffer(bytes: try reply.serializedData()))
        }
    }

    /// For `dstnode status`.
    static func problems(in state: ClusterState) -> [String] {
        var names = Dictionary(grouping: state.restoringBuckets, by: \.restore.backup)
            .mapValues { $0.map(\.name) }
        if let whole = state.restore, !whole.isFinished { names[whole.backup, default: []] += [] }
        return names.sorted { $0.key < $1.key }.map { backup, names in
            let more = names.count > 3 ? " and \(names.count - 3) more" : ""
            let list = " (unavailable buckets: \(names.prefix(3).joined(separator: ", "))\(more))"
            return "the restore of backup \(backup.printable) is unfinished"
                + (names.isEmpty ? "" : list)
                + ": if `dstnode backup restore` has stopped, run it again, or run "
                + "`dstnode backup cancel-restore`"
        }
    }

    // MARK: The system range

    private func change(_ requested: ProtoChangeRestore) async throws {
        var command = requested
        switch requested.step {
        case .reserve(let bucket): command.reserve = try await placed(bucket)
        case .append(var batch):
            for index in batch.records.indices {
                try batch.records[index].replaceSecret {
                    try keys.encrypt(String(decoding: $0, as: UTF8.self), context: $1)
                }
                guard case .bucket(let bucket) = batch.records[index].kind else { continue }
                batch.records[index].bucket = try await placed(bucket)
            }
            command.append = batch
        case .publish: throw S3Error(.invalidRequest, "A bucket is published when it is finished.")
        default: break
        }
        try await context.waitUntilInEffect(try await propose(.changeRestore(command)).revision)
    }

    private func placed(_ source: ProtoBucket) async throws -> ProtoBucket {
        var bucket = source
        guard BucketName.isValid(bucket.name) else { throw S3Error(.invalidBucketName) }
        if bucket.id == 0 { bucket.id = await context.objects.newBucketID().rawValue }
        if let profile = ErasureProfile(code: bucket.erasureProfile),
            context.follower.state.topology.refusal(of: profile) != nil
        {
            bucket.clearErasureProfile()
        }
        return bucket
    }

    private func propose(_ kind: ProtoSystemCommand.OneOf_Kind) async throws -> ProtoSystemResult {
        let result = try await context.system.result(of: kind)
        if [.invalidCommand, .preconditionFailed].contains(result.failure) {
            throw S3Error(.invalidRequest, "Cannot restore: \(result.detail).")
        }
        try AdminCatalogue.check(result.failure, result.detail)
        return result
    }

    // MARK: One bucket

    private static let notInProgress = S3Error(
        .invalidBucketState,
        "The bucket is not being restored: another process may have finished or cancelled that.")

    private func bucket(of request: ProtoRestoreRequest) async throws -> ProtoBucket? {
        let response = try await context.system.response(
            to: .getBucket(.with { $0.name = request.bucketName }))
        if response.failure == .noSuchBucket { return nil }
        try AdminCatalogue.check(response.failure, response.detail)
        return response.bucket.id == request.command.bucket ? response.bucket : nil
    }

    private func step(_ request: ProtoRestoreRequest) async throws -> ProtoRestoreState {
        let found = try await bucket(of: request)
        guard let bucket = found, bucket.hasRestore else {
            // The response to the last step was lost.
            switch request.command.step {
            case .finish where found != nil: return .with { $0.phase = .finished }
            case .discard where found == nil: return .with { $0.phase = .discarded }
            default: throw Self.notInProgress
            }
        }
        let state = try await RestoreWriter(context.objects).restore(request.command)
        if case .finish = request.command.step { try await publish(bucket, request) }
        if state.phase == .discarded {
            let result = try await context.system.result(
                of: .deleteBucket(.with { $0.id = bucket.id }))
            // A coordinator may have seen the bucket fence first, and deleted the bucket.
            if result.failure != .noSuchBucket {
                try AdminCatalogue.check(result.failure, result.detail)
            }
            try await context.waitUntilInEffect(result.revision)
            context.logger.notice("restore cancelled", metadata: ["bucket": "\(bucket.name)"])
        }
        return state
    }

    private func publish(_ bucket: ProtoBucket, _ request: ProtoRestoreRequest) async throws {
        var change = ProtoChangeBucketDocuments()
        (change.bucket, change.ifRevision) = (bucket.id, bucket.documentsRevision)
        // Together they may exceed the size of a command.
        for document in request.documents {
            change.put = [document]
            change.ifRevision = try await propose(.changeBucketDocuments(change)).revision
        }
        for command in request.consumers {
            try await context.objects.setConsumers(
                command.consumers, kind: command.kind, document: Array(command.document),
                of: BucketID(rawValue: bucket.id))
        }
        let backup = bucket.restore.backup
        let result = try await propose(
            .changeRestore(.with { ($0.backup, $0.publish) = (backup, bucket.id) }))
        context.logger.notice(
            "bucket restored", metadata: ["bucket": "\(bucket.name)", "backup": "\(backup)"])
        try await context.waitUntilInEffect(result.revision)
    }
}

extension ClusterState {
    fileprivate var restoringBuckets: [ProtoBucket] {
        bucketsByName.values.filter(\.hasRestore).sorted { $0.name < $1.name }
    }
}
