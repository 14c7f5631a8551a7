import Core
import Foundation
import Messages
import SQLite

/// The migration's record, its lease, and what the lease's holder writes.
extension SystemChange {
    private var migrationTables: MigrationTables? {
        MigrationTables(connection, revision: writer.registers[.migrationRevision])
    }

    private var leaseIsLost: [UInt8] {
        result(.preconditionFailed, "this gateway does not hold the migration's lease")
    }

    func putMigration(_ command: ProtoPutMigration) throws(SQLiteError) -> [UInt8] {
        var state = try migrationTables?.state() ?? ProtoMigrationState()
        var migration = command.migration
        let isNew = migration.id != state.migration.id
        guard migration.revision == state.migration.revision, isNew != state.migration.isActive
        else { return result(.preconditionFailed, "the migration changed in the meantime") }
        if isNew { state = ProtoMigrationState() }
        var added: [String] = []
        for name in command.addBuckets {
            let isListed = try migrationTables?.hasBucket(name) ?? false
            if isNew || !isListed { added.append(name) }
        }
        state.bucketCount += UInt32(added.count)
        guard state.bucketCount <= MigrationRecordLimits.bucketsMax else {
            return result(.tooMany, "buckets in the migration")
        }
        if migrationTables == nil {
            for statement in MigrationTables.schema { try connection.execute(statement) }
        }
        writer.registers[.migrationRevision] = nextRevision()
        migration.revision = UInt64(writer.registers[.migrationRevision])
        if !migration.isActive {
            migration.source = .with { $0.url = command.migration.source.url }
            state.clearLease()
        }
        if isNew { try migrationTables?.clear() }
        for name in added {
            try migrationTables?.write(ProtoMigrationBucket.with { $0.name = name })
        }
        try migrationTables?.write(migration)
        try migrationTables?.write(state)
        return result(.none)
    }

    /// On a new timeline, a cursor may be ahead of what its data range holds, and the lease's
    /// holder may remember progress that is lost. The new revision outdates every cached record.
    func restartMigrationPass() throws(SQLiteError) {
        guard let tables = migrationTables else { return }
        var state = try tables.state()
        writer.registers[.migrationRevision] = nextRevision()
        state.migration.revision = UInt64(writer.registers[.migrationRevision])
        if state.migration.isCopying { state.migration.request += 1 }
        state.lease = .with { [renewals = state.lease.renewals] in $0.renewals = renewals + 1 }
        try tables.write(state.migration)
        try tables.write(state)
    }

    func acquireMigration(_ command: ProtoAcquireMigration) throws(SQLiteError) -> [UInt8] {
        guard let tables = migrationTables else { return leaseIsLost }
        var state = try tables.state()
        guard state.migration.isActive, state.migration.id == command.migration,
            state.lease.renewals == command.lease.renewals
        else { return leaseIsLost }
        state.lease = command.lease
        state.lease.renewals += 1
        try tables.write(state)
        return result(.none)
    }

    func recordMigration(_ command: ProtoRecordMigration) throws(SQLiteError) -> [UInt8] {
        guard let tables = migrationTables else { return leaseIsLost }
        var state = try tables.state()
        guard state.lease.token == command.token else { return leaseIsLost }
        state.lease.renewals += 1
        if command.releases { (state.lease.owner, state.lease.token) = (Data(), 0) }
        if command.hasProgress { state.progress = command.progress }
        try tables.add(command.failures)
        for bucket in command.buckets where try tables.hasBucket(bucket.name) {
            try tables.write(bucket)
            guard bucket.isPassOver, bucket.problem.isEmpty else { continue }
            // After a takeover, a version that failed behind the cursor may have been copied.
            let pass = bucket.counts.failed == 0 ? .max : bucket.pass
            try tables.dropFailures(of: bucket.name, before: pass)
        }
        if try tables.hasBucket(command.settings.bucket) { try tables.write(command.settings) }
        for name in command.dropBuckets where try tables.hasBucket(name) {
            try tables.dropBucket(name)
            state.bucketCount -= 1
        }
        try tables.write(state)
        return result(.none)
    }

    func markBucket(_ command: ProtoMarkMigrationBucket) throws(SQLiteError) -> [UInt8] {
        guard try migrationTables?.state().lease.token == command.token else { return leaseIsLost }
        if var bucket = try StoredBuckets.read(id: command.bucket.id, on: connection) {
            bucket.migration = command.mark
            if command.hasOrigin, writer.featureVersion >= FeatureVersion.integrity {
                bucket.migrationOrigin = command.origin
            }
            try write(bucket, revision: nextRevision())
            return result(.none, bucket: bucket)
        }
        guard command.creates else { return result(.noSuchBucket) }
        return try createBucket(command.bucket) {
            $0.migration = command.mark
            if command.createdMs != 0 { $0.createdMs = command.createdMs }
        }
    }
}

extension SystemLimits {
    private typealias Bounds = MigrationRecordLimits

    static func migration(_ command: ProtoPutMigration) -> String? {
        if case .UNRECOGNIZED = command.migration.phase { return "an unknown phase" }
        if command.migration.id == 0 || command.migration.phase == .none {
            return "a migration has an id and a phase"
        }
        let names = command.addBuckets.map { Array($0.utf8) }
        guard Set(names).count == names.count,
            names.allSatisfy({ (1...CatalogueLimits.textBytesMax).contains($0.count) })
        else { return "a bucket's name is empty, too long or given twice" }
        return encode(command.migration).count > Bounds.recordBytesMax
            ? "the migration's record is too large" : nil
    }

    static func migration(_ command: ProtoAcquireMigration) -> String? {
        command.lease.token != 0 && command.lease.owner.count == NodeID.byteCount
            ? nil : "a lease has a holder and a token"
    }

    static func migration(_ command: ProtoRecordMigration) -> String? {
        if command.token == 0 { return "the lease's token is missing" }
        let count = max(command.buckets.count, command.failures.count, command.dropBuckets.count)
        if count > Bounds.rowsMax { return "too many rows" }
        let rows = command.buckets.map { encode($0) } + command.failures.map { encode($0) }
        let fits = (rows + [encode(command.progress)]).allSatisfy { $0.count <= Bounds.rowBytesMax }
        return fits && encode(command.settings).count <= Bounds.recordBytesMax
            ? nil : "a row is too large"
    }

    static func migration(_ command: ProtoMarkMigrationBucket, version: Int) -> String? {
        if command.token == 0 { return "the lease's token is missing" }
        guard command.mark == .active || command.mark == .ended else { return "an unknown mark" }
        if version >= FeatureVersion.integrity, encode(command.origin).count > Bounds.rowBytesMax {
            return "the origin is too large"
        }
        guard (0...CatalogueLimits.timeMillisecondsMax).contains(command.createdMs) else {
            return "the creation time is out of range"
        }
        return command.creates
            ? violation(by: .createBucket(command.bucket), version: version) : nil
    }
}
