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
struct AdminBackups: AdminRoute {
    let context: AdminContext
    let backups: BackupService
    let starter: BackupStarter

    private var records: BackupRecords { backups.records }

    func reply(to exchange: Exchange, body: [UInt8]) async throws -> Reply? {
        let (method, path) = (exchange.head.method, exchange.head.path)
        guard path == AdminPaths.backups || path.hasPrefix(AdminPaths.backups + "/") else {
            return nil
        }
        try await context.require(FeatureVersion.recovery, for: "A backup")
        switch (method, path) {
        case ("GET", AdminPaths.backups):
            return try AdminApplication.json(try await backups.list())
        case ("POST", AdminPaths.startBackup):
            let withData = body.isEmpty ? nil : (try Self.decode(body) as BackupStart).withData
            if withData == true { try await requireData() }
            var reply = try self.reply(beginning: try await starter.start(withData: withData))
            reply.status = 202
            return reply
        case ("POST", AdminPaths.backups): return try await begin(try Self.decode(body))
        case ("POST", AdminPaths.authenticateBackup): try authenticate(try Self.decode(body))
        case ("DELETE", AdminPaths.backupSchedule):
            try await records.propose(.endBackupSchedule(ProtoEndBackupSchedule()))
            await backups.refresh()
        default:
            let parts = path.dropFirst(AdminPaths.backups.count).split(separator: "/")
            guard let id = parts.first.flatMap({ BackupID(String($0)) }) else { return nil }
            return try await reply(method, id, parts.dropFirst().joined(separator: "/"), body)
        }
        return Reply(204)
    }

    private func reply(
        _ method: String, _ id: BackupID, _ action: String, _ body: [UInt8]
    ) async throws -> Reply? {
        switch (method, action) {
        case ("POST", "stream"): return try await stream(id)
        case ("POST", "chunks"): return try await chunks(of: id, body)
        case ("POST", "renew"):
            let progress = body.isEmpty ? nil : try Self.decode(body) as BackupDataReport
            try await records.change("\(id)", .renewLease(true), progress: progress)
        case ("POST", "finish"): try await finish(id, try Self.decode(body))
        case ("DELETE", ""):
            try await records.change("\(id)", .delete(true))
            context.logger.notice("backup record deleted", metadata: ["backup": "\(id)"])
            await backups.refresh()
        default: return nil
        }
        return Reply(204)
    }

    private func begin(_ request: NewBackup) async throws -> Reply {
        guard NewBackup.pinSecondsRange.contains(request.pinSeconds),
            (try? BackupLocation(request.target))?.description == request.target
        else {
            throw S3Error(
                .invalidRequest,
                "The target must be an absolute path or a bucket's URL, and the pin must last "
                    + "at most 366 days.")
        }
        if request.withData == true { try await requireData() }
        let producer = try await backups.begin(
            target: request.target, pinMilliseconds: request.pinSeconds * 1000,
            withData: request.withData == true, schedule: nil)
        return try reply(beginning: producer.report)
    }

    private func reply(beginning backup: BackupReport) throws -> Reply {
        var backup = backup
        backup.secretsWarning = context.secretsWarning
        return try AdminApplication.json(backup)
    }

    private func requireData() async throws {
        try await context.require(FeatureVersion.interoperability, for: "A backup with data")
    }

    private func producer(ofRunning id: BackupID) async throws -> BackupProducer {
        guard let record = try await records.list().first(where: { $0.id == "\(id)" }),
            record.state == .running
        else { throw S3Error(.conditionalRequestConflict, "backup \(id) is not in progress") }
        return backups.producer(id, record)
    }

    private func chunks(of id: BackupID, _ body: [UInt8]) async throws -> Reply {
        guard let request = ChunkRequest(body) else {
            throw S3Error(.invalidRequest, "The body must be a key ID and entries of a chunk list.")
        }
        let frames: [ByteBuffer]
        do {
            frames = try await producer(ofRunning: id).read(request.entries, keyID: request.keyID)
                .flatMap(\.frame)
        } catch let error as BackupError {
            if case .invalid = error { throw S3Error(.invalidRequest, "\(error)") }
            throw S3Error(.serviceUnavailable, "\(error)")
        }
        return Reply(
            200, fields: [.contentType: "application/octet-stream"],
            body: .stream { try await $0(frames) })
    }

    private func stream(_ id: BackupID) async throws -> Reply {
        let producer = try await producer(ofRunning: id)
        let body = Reply.Body.stream { [logger = context.logger] write in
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
        return Reply(200, fields: [.contentType: "application/octet-stream"], body: body)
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

    private func authenticate(_ signature: ManifestFile.Signature) throws {
        let keys = [UInt64(signature.keyID, radix: 16).flatMap(context.ring.key)]
            .compactMap { $0.map(BackupKey.init) }
        do {
            _ = try signature.check(with: keys, file: "the manifest")
        } catch {
            throw S3Error(.badDigest, "\(error)")
        }
    }

    private static func decode<Value: Decodable>(_ body: [UInt8]) throws -> Value {
        do {
            return try JSONDecoder().decode(Value.self, from: Data(body))
        } catch {
            throw S3Error(.invalidRequest, "The body is not the JSON that this request takes.")
        }
    }
}
