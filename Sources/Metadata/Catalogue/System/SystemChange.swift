import Core
import Foundation
import Messages
import SQLite

/// Applies one command to the system range. Everything is checked before anything is written; each
/// command that changes something takes the next revision.
struct SystemChange {
    let writer: StoreWriter
    /// The proposer's clock.
    let time: Int64

    var connection: SQLiteConnection { writer.connection }

    func perform(_ kind: ProtoSystemCommand.OneOf_Kind) throws(SQLiteError) -> [UInt8] {
        if case .initialize(let command) = kind { return try initialize(command) }
        if try cluster() == nil {
            return result(.invalidCommand, "the cluster is not initialised")
        }
        switch kind {
        case .initialize: return result(.none)
        case .putNode(let command): return try putNode(command.node)
        case .setMembership(let command): return try setMembership(command)
        case .createBucket(let command): return try createBucket(command)
        case .deleteBucket(let command): return try deleteBucket(command)
        case .putAccessKey(let command): return try putAccessKey(command.key)
        case .setAccessKeyEnabled(let command): return try setEnabled(command)
        case .deleteAccessKey(let command): return try deleteAccessKey(command)
        case .changePartitions(let command): return try changePartitions(command)
        case .putJoinToken(let command): return try putJoinToken(command.token)
        case .revokeJoinToken(let command): return try revokeJoinToken(command.id)
        case .raiseFeatureVersion(let command): return try raiseFeatureVersion(command)
        case .changeRestore(let command): return try changeRestore(command)
        case .setHold(let command): return try setHold(command)
        case .releaseHold(let command): return try releaseHold(command)
        case .beginTimeline(let command): return try beginTimeline(command)
        case .beginBackup(let command): return try beginBackup(command)
        case .changeBackup(let command): return try changeBackup(command)
        case .endBackupSchedule: return try endBackupSchedule()
        case .controlConversion(let command): return controlConversion(command)
        case .requestCensus(let command): return requestCensus(isByOperator: command.isByOperator)
        case .setRepairDelay(let command): return try setRepairDelay(command)
        case .setUndoWindow(let command): return try setUndoWindow(command)
        case .putKeyRing(let ring): return try putKeyRing(ring)
        case .setAccessKeyExpiry(let command): return try setExpiry(command)
        case .recordAccessKeyUses(let command): return try record(command.uses)
        case .raiseDiskMarks(let command): return try raiseDiskMarks(command.marks)
        case .changeIam(let command): return try changeIAM(command)
        case .setAccountLimits(let command): return try setLimits(command)
        case .createUser(let command): return try createUser(command)
        case .setUserEnabled(let command): return try setEnabled(command)
        case .deleteUser(let command): return try deleteUser(command.name)
        case .createAccessKey(let command): return try createAccessKey(command)
        case .changeBucketDocuments(let command): return try changeDocuments(command)
        case .setPublicAccessBlocked(let command): return try blockPublicAccess(command.isBlocked)
        case .setDefaultOwnership(let command): return try setDefaultOwnership(command.ownership)
        case .raiseReplication(let command):
            return try raiseReplication(to: command.factor, mayLower: command.mayLower)
        case .finishReplication(let command): return try finishReplication(command)
        case .setErasureCoding(let command): return try setErasureCoding(command)
        case .putMigration(let command): return try putMigration(command)
        case .acquireMigration(let command): return try acquireMigration(command)
        case .recordMigration(let command): return try recordMigration(command)
        case .markMigrationBucket(let command): return try markBucket(command)
        case .putTarget(let command): return try putTarget(command.target)
        case .deleteTarget(let command): return try deleteTarget(command.name)
        case .acquireTarget(let command): return try acquireTarget(command)
        case .renewTarget(let command): return try renewTarget(command)
        case .digestSpan(let command):
            try writer.digest(command)
            return result(.none)
        }
    }

    private func raiseFeatureVersion(_ command: ProtoRaiseFeatureVersion) throws(SQLiteError)
        -> [UInt8]
    {
        let (former, version) = (writer.featureVersion, command.version)
        let needsRevision = version > former && version >= FeatureVersion.recovery
        try writer.raiseFeatureVersion(to: version, adding: SystemSchema.additions)
        if former < FeatureVersion.undo, version >= FeatureVersion.undo, command.undoWindowMs > 0 {
            return try setUndoWindow(.with { $0.windowMs = command.undoWindowMs })
        }
        // A new revision carries the version to every node.
        if needsRevision { _ = nextRevision() }
        return result(.none)
    }

    func result(
        _ failure: ProtoCatalogueFailure, _ detail: String = "", bucket: ProtoBucket? = nil,
        backupRenewals: UInt64 = 0, isDocumentsFull: Bool = false
    ) -> [UInt8] {
        let result = ProtoSystemResult.with {
            $0.failure = failure
            $0.detail = detail
            $0.epoch = UInt64(writer.registers[.epoch])
            $0.revision = UInt64(writer.registers[.revision])
            $0.backupRenewals = backupRenewals
            $0.isDocumentsFull = isDocumentsFull
            if let bucket { $0.bucket = bucket }
            if failure == .commandTooOld {
                $0.forgottenBeforeMs = writer.registers[.forgottenBefore]
            }
        }
        // Encoding fails only for text that is not UTF-8, which decoding has refused.
        return (try? result.serializedBytes()) ?? []
    }

    func nextRevision() -> Int64 { writer.registers.next(.revision) }

    // MARK: The cluster

    func cluster() throws(SQLiteError) -> ProtoChanges? {
        let row = try connection.statement("SELECT value FROM cluster")
        defer { row.reset() }
        return try row.step() ? try decode(ProtoChanges.self, row.bytes(0)) : nil
    }

    private func initialize(_ command: ProtoInitializeCluster) throws(SQLiteError) -> [UInt8] {
        if let cluster = try cluster() {
            return cluster.cluster == command.cluster
                ? result(.none) : result(.invalidCommand, "the cluster is another one")
        }
        let labels = command.coordinators.map(\.name).filter { !$0.isEmpty }
        if Set(labels).count != labels.count { return result(.duplicateNodeLabel) }
        if Set(command.coordinators.map(\.id)).count != command.coordinators.count {
            return result(.invalidCommand, "a coordinator is named twice")
        }
        let revision = nextRevision()
        let value = ProtoChanges.with {
            $0.cluster = command.cluster
            $0.clusterName = command.name
            $0.settings = command.settings
        }
        try connection.statement("INSERT INTO cluster (row, value, revision) VALUES (1, ?1, ?2)")
            .bind(1, (try? value.serializedBytes()) ?? []).bind(2, revision).run()
        for bounds in command.ranges {
            try connection.statement("INSERT INTO ranges (range, value) VALUES (?1, ?2)")
                .bind(1, Int64(bounds.range)).bind(2, (try? bounds.serializedBytes()) ?? []).run()
        }
        writer.registers[.rangesRevision] = revision
        for node in command.coordinators {
            var node = node
            if node.membership == .unknown { node.membership = .member }
            if node.joinedMs == 0 { node.joinedMs = time }
            try write(node, revision: revision)
            writer.registers[.nodeCount] += 1
        }
        writer.registers[.epoch] = 1
        return result(.none)
    }

    // MARK: The change feed

    /// Records a deletion for the change feed, and drops the oldest one beyond the limit.
    func addDeletion(_ kind: SystemDeletion, _ id: Data) throws(SQLiteError) {
        try connection.statement("INSERT INTO deletions (revision, kind, id) VALUES (?1, ?2, ?3)")
            .bind(1, nextRevision()).bind(2, kind.rawValue).bind(3, id).run()
        writer.registers[.deletionCount] += 1
        if writer.registers[.deletionCount] <= CatalogueLimits.deletionsMax { return }
        let oldest = try connection.statement(
            "SELECT revision, kind, id FROM deletions ORDER BY revision LIMIT 1")
        let isFound = try oldest.step()
        let revision = isFound ? oldest.integer(0) : 0
        let isKey = isFound && oldest.integer(1) == SystemDeletion.accessKey.rawValue
        let key = isKey ? oldest.text(2) : nil
        oldest.reset()
        if let key { try revocations?.add(.accessKey, key) }
        // A new timeline may already have raised this register past all deletions of the previous
        // one.
        writer.registers[.deletionsFrom] = max(writer.registers[.deletionsFrom], revision)
        try connection.statement("DELETE FROM deletions WHERE revision = ?1")
            .bind(1, revision).run()
        writer.registers[.deletionCount] -= 1
    }
}
