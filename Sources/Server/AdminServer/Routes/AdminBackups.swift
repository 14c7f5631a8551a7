import BackupJobs
import HTTPServer
import AdminAPI
import Backup
import Core
import Foundation
import Messages
import NIOCore
import S3

/// The admin API for backups.
struct AdminBackups: AdminHandlers {
    let context: AdminContext
    let backups: BackupService
    let starter: BackupStarter

    private var records: BackupRecords { backups.records }

    func register(in router: inout AdminRouter) {
        router.on(adminAPI.backups.list) { _ in try await backups.list() }
        router.on(adminAPI.backups.start) { try await start($0.body()) }
        router.on(adminAPI.backups.acceptTarget) { _ in try await starter.acceptTarget() }
        router.on(adminAPI.backups.create) { try await begin($0.body()) }
        router.on(adminAPI.backups.authenticate) { try authenticate($0.body()) }
        router.on(adminAPI.backups.endSchedule) { _ in try await endSchedule() }
        router.on(adminAPI.backups.stream) { try await stream(id(in: $0.request)) }
        router.on(adminAPI.backups.chunks) {
            try await chunks(of: id(in: $0.request), $0.bytes, for: $0.caller)
        }
        router.on(adminAPI.backups.finish) { try await finish(id(in: $0.request), $0.body()) }
        router.on(adminAPI.backups.delete) { try await delete(id(in: $0.request)) }
        router.on(adminAPI.backups.renew) {
            try await records.change(
                "\(id(in: $0.request))", .renewLease(true),
                progress: $0.bytes.isEmpty ? nil : $0.body())
        }
    }

    private func id(in request: AdminRequest) throws -> BackupID {
        guard let id = request.resource.flatMap({ BackupID($0) }) else { throw request.noSuchRoute }
        return id
    }

    private func start(_ request: BackupStart) async throws -> BackupReport {
        report(beginning: try await starter.start(withData: request.withData))
    }

    private func endSchedule() async throws {
        try await records.propose(.endBackupSchedule(ProtoEndBackupSchedule()))
        await backups.refresh()
    }

    private func delete(_ id: BackupID) async throws {
        try await records.change("\(id)", .delete(true))
        context.logger.notice("backup record deleted", metadata: ["backup": "\(id)"])
        await backups.refresh()
    }

    private func begin(_ request: NewBackup) async throws -> BackupReport {
        guard NewBackup.pinSecondsRange.contains(request.pinSeconds),
            (try? BackupLocation(request.target))?.description == request.target
        else {
            throw S3Error(
                .invalidRequest,
                "The target must be an absolute path or a bucket's URL, and the pin must last "
                    + "at most 366 days.")
        }
        let producer = try await backups.begin(
            target: request.target, pinMilliseconds: request.pinSeconds * 1000,
            withData: request.withData == true, schedule: nil)
        return report(beginning: producer.report)
    }

    private func report(beginning backup: BackupReport) -> BackupReport {
        var backup = backup
        backup.secretsWarning = context.secretsWarning
        return backup
    }

    private func producer(ofRunning id: BackupID) async throws -> BackupProducer {
        guard let record = try await records.list().first(where: { $0.id == "\(id)" }),
            record.state == .running
        else { throw S3Error(.conditionalRequestConflict, "backup \(id) is not in progress") }
        return backups.producer(id, record)
    }

    private func chunks(of id: BackupID, _ body: [UInt8], for caller: AdminCaller) async throws
        -> Reply.Body
    {
        guard let request = ChunkRequest(body) else {
            throw S3Error(.invalidRequest, "The body must be a key ID and entries of a chunk list.")
        }
        let frames: [ByteBuffer]
        do {
            var producer: BackupProducer = try await producer(ofRunning: id)
            producer.client = caller.client
            frames = try await producer.read(request.entries, keyID: request.keyID).flatMap(\.frame)
        } catch let error as BackupError {
            if case .invalid = error { throw S3Error(.invalidRequest, "\(error)") }
            throw S3Error(.serviceUnavailable, "\(error)")
        }
        return .stream { try await $0(frames) }
    }

    private func stream(_ id: BackupID) async throws -> Reply.Body {
        let producer = try await producer(ofRunning: id)
        return .stream { [logger = context.logger] write in
            do {
                try await producer.stream { event in
                    do {
                        try await write(event.frame)
                    } catch {
                        throw BackupError.source("the client closed the connection")
                    }
                }
            } catch {
                logger.warning("backup failed", metadata: ["backup": "\(id)", "error": "\(error)"])
                // The client may be gone, and this task cancelled. The next backup need not wait
                // for the lease to expire.
                let release = await Task { try await producer.fail(reason: "\(error)") }.result
                if case .failure(let error) = release {
                    logger.info("backup lease not released", metadata: ["error": "\(error)"])
                }
                try await write(BackupEvent.failure("\(error)").frame)
            }
        }
    }

    private func finish(_ id: BackupID, _ outcome: BackupOutcome) async throws {
        switch (outcome.bytes, outcome.failure) {
        case (let bytes?, nil) where bytes <= Int64.max:
            try await records.change("\(id)", .completeBytes(bytes))
            context.logger.notice(
                "backup complete", metadata: ["backup": "\(id)", "bytes": "\(bytes)"])
        case (nil, let reason?):
            try await records.change("\(id)", .fail(BackupProducer.shortened(reason)))
        default: throw S3Error(.invalidRequest, "The body must have either bytes or failure.")
        }
        await backups.refresh()
    }

    private func authenticate(_ sent: ManifestSignature) throws {
        let signature = ManifestFile.Signature(
            keyID: sent.keyID, digest: sent.digest, tag: sent.tag)
        let keys = [UInt64(signature.keyID, radix: 16).flatMap(context.ring.key)]
            .compactMap { $0.map(BackupKey.init) }
        do {
            _ = try signature.check(with: keys, file: "the manifest")
        } catch {
            throw S3Error(.badDigest, "\(error)")
        }
    }

}
