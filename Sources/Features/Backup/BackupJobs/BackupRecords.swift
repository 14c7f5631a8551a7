import AdminAPI
import ClusterView
import Core
import Jobs
import Messages
import NIOCore
import S3

/// The backup records in the system range, and the pins in the data ranges. Failures are
/// `S3Error`: 409 where the state of a record refuses a command.
package struct BackupRecords: Sendable {
    private static let callTimeout = TimeAmount.seconds(10)

    let context: any JobContext

    var dataRanges: [RangeID] { context.follower.state.ranges.map(\.range).sorted() }

    package func list(within timeout: TimeAmount = callTimeout, isConfirmed: Bool = false)
        async throws -> [ProtoBackupRecord]
    {
        let response: ProtoSystemResponse = try await call(timeout) {
            try await $0.query(
                ProtoSystemQuery.with { $0.listBackups = ProtoListBackups() }, of: .system,
                deadline: $1, isConfirmed: isConfirmed)
        }
        try Self.check(response.failure, response.detail)
        return response.backups.backups
    }

    /// - Returns: By backup, the bytes that its pins hold in all ranges.
    func pinnedBytes(
        of records: [ProtoBackupRecord], within timeout: TimeAmount = callTimeout
    ) async throws -> [String: UInt64] {
        guard records.contains(where: { $0.pin == .held }) else { return [:] }
        return try await withThrowingTaskGroup(of: ProtoRangeResponse.self) { group in
            let query = ProtoRangeQuery.with { $0.listPins = ProtoListPins() }
            for range in dataRanges {
                group.addTask {
                    try await call(timeout) { try await $0.query(query, of: range, deadline: $1) }
                }
            }
            return try await group.reduce(into: [:]) { bytes, response in
                for pin in response.pins.pins { bytes[pin.backup, default: 0] += pin.heldBytes }
            }
        }
    }

    func pin(_ id: String, in range: RangeID) async throws {
        let command = ProtoRangeCommand.with {
            $0.id = Randomness.system.identifier(CommandID.self).data
            $0.timeMs = context.clocks.wall.milliseconds
            $0.pinGarbage.backup = id
        }
        let result: ProtoRangeResult = try await call(Self.callTimeout) {
            try await $0.propose(command, to: range, deadline: $1)
        }
        try Self.check(result.failure, result.detail)
    }

    @discardableResult
    package func change(
        _ id: String, _ change: ProtoChangeBackup.OneOf_Change, progress: BackupDataReport? = nil
    ) async throws -> ProtoSystemResult {
        try await propose(
            .changeBackup(
                .with {
                    $0.id = id
                    $0.change = change
                    if let progress { $0.data = progress.proto }
                }))
    }

    @discardableResult
    package func propose(_ kind: ProtoSystemCommand.OneOf_Kind) async throws -> ProtoSystemResult {
        let command = ProtoSystemCommand.with {
            $0.id = Randomness.system.identifier(CommandID.self).data
            $0.timeMs = context.clocks.wall.milliseconds
            $0.kind = kind
        }
        let result: ProtoSystemResult = try await call(Self.callTimeout) {
            try await $0.propose(command, to: .system, deadline: $1)
        }
        try Self.check(result.failure, result.detail)
        return result
    }

    func hasObject(bucket name: String, key: String) async throws -> Bool {
        let state = context.follower.state
        guard let bucket = state.bucketsByName[name],
            let range = state.range(of: BucketID(rawValue: bucket.id), key: Array(key.utf8))
        else { return false }
        let query = ProtoRangeQuery.with {
            $0.getObject.bucket = bucket.id
            $0.getObject.key = .init(key.utf8)
        }
        let response: ProtoRangeResponse = try await call(Self.callTimeout) {
            try await $0.query(query, of: range, deadline: $1)
        }
        return response.failure == .none
    }

    private func call<Value>(
        _ timeout: TimeAmount, _ body: (LeaderClient, NIODeadline) async throws -> Value
    ) async throws -> Value {
        do {
            return try await body(context.follower.client(), context.pool.now + timeout)
        } catch {
            throw S3Error(.serviceUnavailable, "\(error)")
        }
    }

    private static func check(_ failure: ProtoCatalogueFailure, _ detail: String) throws {
        switch failure {
        case .none: return
        case .preconditionFailed: throw S3Error(.conditionalRequestConflict, detail)
        case .tooMany:
            throw S3Error(
                .invalidRequest, "there are too many \(detail); use `dstnode backup delete`")
        default: throw S3Error(.internalError, "catalogue error \(failure.rawValue): \(detail)")
        }
    }
}
