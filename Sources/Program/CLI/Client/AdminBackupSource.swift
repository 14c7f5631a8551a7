import AdminAPI
import Backup
import BackupJobs
import Core
import Foundation
import NIOCore
import S3Client
import Synchronization

/// A backup that a gateway produces for this process, through the admin API.
struct AdminBackupSource: BackupSource, BackupChunkSource {
    /// Longer than the lease of a backup whose writer was killed.
    private static let leaseWait = Duration.seconds(90)
    private static let finishAttemptsMax = 3

    let client: SignedClient
    let id: BackupID
    let record: BackupReport

    /// Takes the cluster's backup lease, and waits a while if another backup has it.
    static func begin(_ request: NewBackup, by client: SignedClient) async throws -> Self {
        let deadline = ContinuousClock.now + leaseWait
        var hasWaited = false
        while true {
            let response = try await client.send(adminAPI.backups.create.sending(request))
            guard response.status == 409, ContinuousClock.now < deadline else {
                try check(response, of: client)
                guard
                    let record = try? JSONDecoder().decode(
                        BackupReport.self, from: Data(response.body))
                else { throw BackupError.source("\(client.endpoint) is not a dstorage gateway") }
                return Self(client: client, id: try BackupID(parsing: record.id), record: record)
            }
            if !hasWaited {
                Terminal.printError(
                    "waiting for another backup to finish; `dstnode backup cancel` ends it")
            }
            hasWaited = true
            try await Task.sleep(for: .milliseconds(500))
        }
    }

    func hasObject(bucket: String, key: String) async throws -> Bool {
        let response = try await client.send("HEAD", S3Client.path(bucket: bucket, key: key))
        if response.status == 404 { return false }
        try Self.check(response, of: client)
        return true
    }

    func stream(_ emit: @escaping @Sendable (BackupEvent) async throws -> Void) async throws {
        let buffer = Mutex(ByteBuffer())
        let response = try await client.send(adminAPI.backups.stream[record.id]) { piece in
            buffer.withLock { _ = $0.writeImmutableBuffer(piece) }
            while let event = try buffer.withLock({ try BackupEvent.take(from: &$0) }) {
                try await emit(event)
            }
            buffer.withLock { _ = $0.discardReadBytes() }
        }
        try Self.check(response, of: client)
    }

    func read(_ entries: [ChunkEntry], keyID: String) async throws -> [ChunkRecord] {
        let frames = Mutex(ByteBuffer())
        let body = ChunkRequest(keyID: keyID, entries: entries).body
        let route = adminAPI.backups.chunks[record.id].sending(bytes: body)
        let response = try await client.send(route) { piece in
            try frames.withLock {
                $0.writeImmutableBuffer(piece)
                guard $0.readableBytes > 2 * BackupLimits.batchBytes else { return }
                throw BackupError.source("the gateway sent more chunks than were requested")
            }
        }
        if response.status == 409 { throw BackupError.leaseEnded }
        try Self.check(response, of: client)
        return try ChunkRecord.records(inFrames: frames.withLock { $0 })
    }

    func renewLease() async throws { try await renewLease(body: nil) }

    func renewLease(reporting progress: BackupDataReport) async throws {
        try await renewLease(body: progress)
    }

    private func renewLease(body: BackupDataReport?) async throws {
        let response = try await client.send(adminAPI.backups.renew[record.id].sending(body))
        if response.status == 409 { throw BackupError.leaseEnded }
        try Self.check(response, of: client)
    }

    func complete(bytes: Int) async throws {
        try Self.check(try await finish(BackupOutcome(bytes: UInt64(bytes))), of: client)
    }

    func fail(reason: String) async throws {
        let response = try await finish(BackupOutcome(failure: String(reason.prefix(1000))))
        // The gateway ends the backup itself when its stream breaks.
        if response.status != 409 { try Self.check(response, of: client) }
    }

    /// Ends the lease of a backup that another process writes.
    func cancel() async throws {
        try Self.check(try await finish(BackupOutcome(failure: "it was cancelled")), of: client)
    }

    private func finish(_ outcome: BackupOutcome) async throws -> SignedClient.Response {
        var client = client
        client.s3.retryPauses = Array(repeating: .seconds(1), count: Self.finishAttemptsMax - 1)
        client.s3.isRetried = { $0.status >= 500 }
        return try await client.send(adminAPI.backups.finish[record.id].sending(outcome))
    }

    static func check(_ response: SignedClient.Response, of client: SignedClient) throws {
        guard !response.isSuccess else { return }
        throw BackupError.source(
            "\(client.endpoint): \(response.status) \(SignedClient.errorText(response.text))")
    }
}
