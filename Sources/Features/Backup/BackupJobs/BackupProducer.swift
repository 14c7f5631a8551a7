import AdminAPI
import Backup
import ClusterView
import Core
import Foundation
import Jobs
import Messages
import NIOCore
import ObjectStore
import S3
import Wire

/// Produces a backup that holds the lease: pins the garbage queues, then reads each range's
/// snapshot from a coordinator and encrypts it.
///
/// The system range comes last, so it knows every bucket and storage node that the data ranges
/// refer to.
package struct BackupProducer: BackupSource {
    package typealias Emit = @Sendable (BackupEvent) async throws -> Void

    /// For one range, at the speed of the target: about the longest that the node protocol allows.
    private static let snapshotTimeout = TimeAmount.hours(40 * 24)
    private static let keepAlive = Duration.seconds(10)
    private static let reasonBytesMax = 1_000

    /// An error of the receiver, which another coordinator would not cure.
    private struct EmitFailure: Error {
        let cause: any Error

        static func wrapping<Value>(_ body: () async throws -> Value) async throws -> Value {
            do { return try await body() } catch { throw EmitFailure(cause: error) }
        }
    }

    private struct CopiedRange {
        let file: BackupManifest.File
        let list: BackupData.List?
        let featureVersion: Int
    }

    package let id: BackupID
    /// The client whose turn chunk reads take when they wait for memory.
    package var client: QueueClient = .background
    let record: ProtoBackupRecord
    let records: BackupRecords
    let key: BackupKey
    /// Of this binary.
    let version: String
    let secretEncryptionKeys: [[UInt8]]
    /// Only where this process writes the backup.
    var incremental: IncrementalPlan.Policy?

    var context: any JobContext { records.context }

    package var claim: BackupClaim? {
        let state: ClusterState = context.follower.state
        return state.cluster.map {
            BackupClaim(
                cluster: $0, incarnation: context.pool.incarnation.value, timeline: state.timeline)
        }
    }

    package var report: BackupReport {
        BackupSummary(records: [record], pinnedBytes: [:]).reports[0]
    }

    package func hasObject(bucket: String, key: String) async throws -> Bool {
        try await plainly { try await records.hasObject(bucket: bucket, key: key) }
    }

    package func renewLease() async throws {
        guard try await changeRunning(.renewLease(true)) else { throw BackupError.leaseEnded }
    }

    package func complete(bytes: Int) async throws {
        try await plainly { _ = try await records.change(record.id, .completeBytes(UInt64(bytes))) }
    }

    package func fail(reason: String) async throws {
        _ = try await changeRunning(.fail(Self.shortened(reason)))
    }

    /// - Returns: `false` if the backup has already ended, as after a cancellation.
    func changeRunning(
        _ change: ProtoChangeBackup.OneOf_Change, progress: BackupDataReport? = nil
    ) async throws -> Bool {
        do {
            try await records.change(record.id, change, progress: progress)
            return true
        } catch let error as S3Error {
            if error.code == .conditionalRequestConflict { return false }
            throw BackupError.source(error.message)
        }
    }

    package static func shortened(_ reason: String) -> String {
        String(decoding: reason.utf8.prefix(reasonBytesMax), as: UTF8.self)
    }

    package func stream(_ emit: @escaping Emit) async throws {
        let state = context.follower.state
        guard let cluster = state.cluster else {
            throw BackupError.source("the gateway has no contact with the coordinators")
        }
        var manifest = BackupManifest(
            id: id, cluster: cluster, clusterName: state.clusterName,
            createdMilliseconds: record.startedMs, isScheduled: record.isScheduled,
            featureVersion: state.featureVersion, version: version,
            incarnation: context.pool.incarnation.value, timeline: state.timeline, key: key)
        let ranges = records.dataRanges
        for range in ranges { try await plainly { try await records.pin(record.id, in: range) } }
        var lists: [BackupData.List] = []
        var plan: IncrementalPlan?
        if let incremental {
            plan = try await IncrementalPlan(incremental, for: manifest, key: key)
        }
        for error in (plan?.damage ?? [:]).values {
            context.logger.error(
                "cannot read the layers of the last backup; writing a full copy",
                metadata: ["error": "\(error)"])
        }
        for range in ranges + [.system] {
            var request = ProtoSnapshotRequest()
            request.range = range.rawValue
            request.backup = record.id
            request.withChunks = record.hasData && range != .system
            if range == .system {
                request.renewals = try await plainly {
                    try await records.change(record.id, .renewLease(true)).backupRenewals
                }
            }
            let copied = try await copyFromAnyCoordinator(request, plan, emit)
            manifest.files.append(copied.file)
            if let list = copied.list { lists.append(list) }
            manifest.featureVersion = max(manifest.featureVersion, copied.featureVersion)
        }
        if record.hasData {
            let secrets = BackupSecrets(
                sealKeys: secretEncryptionKeys, ringKeys: context.ring.allKeys)
            manifest.data = try BackupData(
                lists: lists, secrets: secrets, key: key, random: .system)
        }
        // The newest ring that has the key, in case a rotation happened meanwhile.
        let ring = [context.follower.state.keyRing, state.keyRing].first { ring in
            ring.allRings.contains { $0.keyIds.map(KeyID.name).contains(key.id) }
        }
        manifest.keyRing = Data(try KeyRingFile.encode(ring ?? state.keyRing))
        try await emit(.manifest(try ManifestFile.encode(manifest, key: key)))
    }

    /// Asks the source of the layers that it builds on, the range's followers, and then every
    /// coordinator.
    private func copyFromAnyCoordinator(
        _ request: ProtoSnapshotRequest, _ plan: IncrementalPlan?, _ emit: @escaping Emit
    ) async throws -> CopiedRange {
        let state = context.follower.state
        let all = state.nodes(of: .coordinator).filter { $0.membership != .left }
        let current = all.filter {
            state.liveness[$0.id].map { $0.state == .up && !$0.isBehind } ?? false
        }
        let others = all.filter { !current.contains($0) }
        let preferred = current.filter {
            $0.id.hex == plan?.source(of: RangeID(rawValue: request.range))
        }
        let attempts =
            preferred.map { ($0, false) } + current.map { ($0, true) }
            + (current + others).map { ($0, false) }
        var reasons: [String: String] = [:]
        for (node, followersOnly) in attempts {
            try Task.checkCancellation()
            var request = request
            request.followersOnly = followersOnly
            do {
                return try await copy(request, from: node.id, plan) { event in
                    try await EmitFailure.wrapping { try await emit(event) }
                }
            } catch let failure as EmitFailure {
                throw failure.cause
            } catch {
                reasons[node.name] = "\(error)"
                context.logger.debug(
                    "a coordinator did not send a snapshot for a backup",
                    metadata: ["node": "\(node.name)", "error": "\(error)"])
            }
        }
        throw BackupError.source(
            "no coordinator sent a snapshot of \(RangeID(rawValue: request.range)): "
                + reasons.map { "\($0): \($1)" }.sorted().joined(separator: "; "))
    }

    private func copy(
        _ request: ProtoSnapshotRequest, from node: NodeID, _ plan: IncrementalPlan?,
        _ emit: @escaping Emit
    ) async throws -> CopiedRange {
        let range = RangeID(rawValue: request.range)
        let stream = context.pool.read(
            .backup, to: node, request, deadline: context.pool.now + Self.snapshotTimeout)
        defer { stream.cancel() }
        let reply = try await keepingAlive(emit) {
            try await stream.reply(as: ProtoSnapshotReply.self)
        }
        guard reply.hasChunkCount == request.withChunks else {
            throw BackupError.source("the list of chunks is not as requested")
        }
        let bytes = Int(clamping: reply.bytes)
        func copied(_ file: BackupManifest.File, _ list: BackupData.List?) -> CopiedRange {
            CopiedRange(file: file, list: list, featureVersion: Int(reply.featureVersion))
        }
        guard let plan, plan.covers(snapshotBytes: bytes) else {
            var encryptor = SnapshotEncryptor(
                key: key, range: range, appliedIndex: reply.appliedIndex, bytes: bytes,
                random: .system)
            try await emit(.file(range, snapshotBytes: bytes))
            let list = try await receive(stream, reply, of: range, emit) {
                for block in try encryptor.add($0) { try await emit(.data(block)) }
            }
            return copied(try encryptor.finish(), list)
        }
        try await emit(.layer(range, bytes: 0))
        let writer = try await EmitFailure.wrapping {
            try await plan.writer(
                of: range, appliedIndex: reply.appliedIndex, bytes: bytes, source: node.hex)
        }
        do {
            let list = try await receive(stream, reply, of: range, emit) { piece in
                try await emit(
                    .layer(range, bytes: EmitFailure.wrapping { try await writer.add(piece) }))
            }
            return copied(try await EmitFailure.wrapping(writer.finish), list)
        } catch {
            try await EmitFailure.wrapping(writer.abort)
            throw error
        }
    }

    /// Passes the snapshot to `add`, and emits the list of chunks that follows it.
    private func receive(
        _ stream: ClientStream, _ reply: ProtoSnapshotReply, of range: RangeID,
        _ emit: @escaping Emit,
        add: (ByteBuffer) async throws -> Void
    ) async throws -> BackupData.List? {
        var left = Int(clamping: reply.bytes)
        var surplus: ByteBuffer?
        while left > 0, var piece = try await stream.next(),
            let part = piece.readSlice(length: min(left, piece.readableBytes))
        {
            left -= part.readableBytes
            if piece.readableBytes > 0 { surplus = piece }
            try await add(part)
        }
        func next() async throws -> ByteBuffer? {
            if let piece = surplus.take() { piece } else { try await stream.next() }
        }
        let count = Int(clamping: reply.chunkCount)
        let list = count > 0 ? try await copyList(of: range, count: count, emit, next: next) : nil
        // The call ends once the coordinator has checked the snapshot for damage.
        guard try await keepingAlive(emit, next)?.readableBytes ?? 0 == 0, left == 0 else {
            throw BackupError.source("the snapshot is not as long as announced")
        }
        return list
    }

    private func keepingAlive<Value: Sendable>(
        _ emit: @escaping Emit, _ work: () async throws -> Value
    ) async throws -> Value {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                while true {
                    try await context.clocks.sleep(for: Self.keepAlive)
                    try await emit(.waiting)
                }
            }
            defer { group.cancelAll() }
            return try await work()
        }
    }

    /// Turns an error for S3 clients into one that reads as a sentence.
    private func plainly<Value>(_ body: () async throws -> Value) async throws -> Value {
        do {
            return try await body()
        } catch let error as S3Error {
            throw BackupError.source(error.message)
        }
    }
}
