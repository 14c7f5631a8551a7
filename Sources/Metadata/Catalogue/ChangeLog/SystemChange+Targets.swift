import Core
import Foundation
import Messages
import SQLite

/// The targets of notifications and replication. The first one creates the table.
struct TargetTable {
    // target: Target. state: the rest of TargetState, which changes with each renewal.
    static let schema = """
        CREATE TABLE targets (name TEXT PRIMARY KEY, state BLOB NOT NULL, target BLOB NOT NULL)
        WITHOUT ROWID
        """

    let connection: SQLiteConnection
    /// The register of the last change to a target.
    let revision: Int64

    /// - Parameter name: `nil` for all targets.
    func read(_ name: String? = nil) throws(SQLiteError) -> [ProtoTargetState] {
        guard revision != 0 else { return [] }
        let rows = try connection.statement(
            "SELECT state, target FROM targets WHERE ?1 OR name = ?2 ORDER BY name")
        rows.bind(1, name == nil ? 1 : 0).bind(2, name ?? "")
        defer { rows.reset() }
        var states: [ProtoTargetState] = []
        while try rows.step() {
            var state = try decode(ProtoTargetState.self, rows.bytes(0))
            state.target = try decode(ProtoTarget.self, rows.bytes(1))
            states.append(state)
        }
        return states
    }

    func write(_ state: ProtoTargetState) throws(SQLiteError) {
        var rest = state
        rest.clearTarget()
        try connection.statement(
            "INSERT OR REPLACE INTO targets (name, state, target) VALUES (?1, ?2, ?3)"
        ).bind(1, state.target.name).bind(2, encode(rest)).bind(3, encode(state.target)).run()
    }
}

extension SystemChange {
    /// Of all definitions, so that they fit in one response.
    private static let allTargetBytesMax = 512 << 10

    var targets: TargetTable {
        TargetTable(connection: connection, revision: writer.registers[.targetsRevision])
    }

    private var targetLeaseIsLost: [UInt8] {
        result(.preconditionFailed, "this gateway does not hold the target's lease")
    }

    func putTarget(_ target: ProtoTarget) throws(SQLiteError) -> [UInt8] {
        var state = try targets.read(target.name).first ?? ProtoTargetState()
        guard state.target.revision == target.revision else {
            return result(.preconditionFailed, "the target was added or changed in the meantime")
        }
        let others = try targets.read().map(\.target).filter { $0.name != target.name }
        guard others.count < ChangeLogLimits.targetsMax else { return result(.tooMany, "targets") }
        guard (others + [target]).reduce(0, { $0 + encode($1).count }) <= Self.allTargetBytesMax
        else { return result(.tooMany, "bytes in the definitions of targets") }
        if targets.revision == 0 { try connection.execute(TargetTable.schema) }
        state.target = target
        state.target.revision = nextTargetsRevision()
        try targets.write(state)
        return result(.none)
    }

    func deleteTarget(_ name: String) throws(SQLiteError) -> [UInt8] {
        if try targets.read(name).isEmpty {
            return result(.preconditionFailed, "there is no such target")
        }
        try connection.statement("DELETE FROM targets WHERE name = ?1").bind(1, name).run()
        _ = nextTargetsRevision()
        return result(.none)
    }

    func acquireTarget(_ command: ProtoAcquireTarget) throws(SQLiteError) -> [UInt8] {
        guard var state = try targets.read(command.name).first,
            state.lease.renewals == command.lease.renewals
        else { return targetLeaseIsLost }
        state.lease = command.lease
        state.lease.renewals += 1
        try targets.write(state)
        return result(.none)
    }

    func renewTarget(_ command: ProtoRenewTarget) throws(SQLiteError) -> [UInt8] {
        guard var state = try targets.read(command.name).first, state.lease.token == command.token
        else { return targetLeaseIsLost }
        state.lease.renewals += 1
        if command.releases { (state.lease.owner, state.lease.token) = (Data(), 0) }
        state.health = command.health
        try targets.write(state)
        return result(.none)
    }

    /// On a new timeline, a lease's holder may remember records that the queues no longer hold.
    func releaseTargets() throws(SQLiteError) {
        guard targets.revision != 0 else { return }
        let revision = nextTargetsRevision()
        for var state in try targets.read() {
            (state.lease.owner, state.lease.token) = (Data(), 0)
            state.lease.renewals += 1
            state.target.revision = revision
            try targets.write(state)
        }
    }

    private func nextTargetsRevision() -> UInt64 {
        writer.registers[.targetsRevision] = nextRevision()
        return UInt64(writer.registers[.targetsRevision])
    }
}

extension SystemLimits {
    static func target(_ target: ProtoTarget) -> String? {
        switch target.type {
        case .webhook, .nats, .redis, .kafka, .s3: break
        case .unknown, .UNRECOGNIZED: return "an unknown type of target"
        }
        return encode(target).count > ChangeLogLimits.targetBytesMax
            ? "the target's definition is too large"
            : ChangeLogLimits.target(target.name, queueBytes: target.queueBytesMax)
    }

    static func target(_ command: ProtoAcquireTarget) -> String? {
        command.lease.token != 0 && command.lease.owner.count == NodeID.byteCount
            ? nil : "a lease has a holder and a token"
    }

    static func target(_ command: ProtoRenewTarget) -> String? {
        command.token != 0 && command.health.failure.utf8.count <= ChangeLogLimits.failureBytesMax
            ? nil : "the lease's token is missing, or a text is too long"
    }
}
