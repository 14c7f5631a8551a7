import Core
import Messages
import SQLite

/// The settings of a running cluster.
extension SystemChange {
    func setRepairDelay(_ command: ProtoSetRepairDelay) throws(SQLiteError) -> [UInt8] {
        guard var cluster = try cluster() else {
            return result(.preconditionFailed, "the cluster is not initialized")
        }
        let configured = cluster.settings.lastConfiguredRepairDelayMs
        // A repeated report of the same setting must not undo an operator's later command.
        if command.configuredMs != 0, command.configuredMs == configured { return result(.none) }
        cluster.settings.configuredRepairDelayMs =
            command.configuredMs == 0 ? configured : command.configuredMs
        cluster.settings.repairDelayMs = command.delayMs
        return try store(cluster)
    }

    func setUndoWindow(_ command: ProtoSetUndoWindow) throws(SQLiteError) -> [UInt8] {
        guard var cluster = try cluster() else {
            return result(.preconditionFailed, "the cluster is not initialized")
        }
        if command.isConfigured {
            // A repeated report of the same setting must not undo an operator's later command.
            if cluster.settings.hasConfiguredUndoWindowMs,
                cluster.settings.configuredUndoWindowMs == command.windowMs
            {
                return result(.none)
            }
            cluster.settings.configuredUndoWindowMs = command.windowMs
        }
        cluster.settings.undoWindowMs = command.windowMs
        return try store(cluster)
    }

    func blockPublicAccess(_ isBlocked: Bool) throws(SQLiteError) -> [UInt8] {
        guard var cluster = try cluster() else {
            return result(.preconditionFailed, "the cluster is not initialized")
        }
        cluster.settings.blocksPublicAccess = isBlocked
        return try store(cluster)
    }

    func setDefaultOwnership(_ ownership: String) throws(SQLiteError) -> [UInt8] {
        guard var cluster = try cluster() else {
            return result(.preconditionFailed, "the cluster is not initialized")
        }
        cluster.settings.defaultObjectOwnership = ownership
        return try store(cluster)
    }

    func raiseReplication(to factor: UInt32, mayLower: Bool) throws(SQLiteError) -> [UInt8] {
        guard var cluster = try cluster() else {
            return result(.preconditionFailed, "the cluster is not initialized")
        }
        let settings = cluster.settings
        let wanted = max(settings.replicationFactor, settings.targetReplicationFactor)
        if factor == wanted { return result(.none) }
        guard factor > wanted || mayLower && writer.featureVersion >= FeatureVersion.integrity
        else {
            return result(.preconditionFailed, "REPLICATION_FACTOR cannot go below \(wanted)")
        }
        guard try storageMemberCount() >= factor else {
            return result(.preconditionFailed, "\(factor) copies need \(factor) storage nodes")
        }
        cluster.settings.replicationFactor = min(factor, settings.replicationFactor)
        cluster.settings.targetReplicationFactor = factor > settings.replicationFactor ? factor : 0
        return try store(cluster)
    }

    func finishReplication(_ command: ProtoFinishReplication) throws(SQLiteError) -> [UInt8] {
        guard command.epoch == UInt64(writer.registers[.epoch]) else { return result(.staleEpoch) }
        guard var cluster = try cluster(),
            cluster.settings.targetReplicationFactor == command.factor
        else { return result(.preconditionFailed, "that is not the target replication factor") }
        let row = try connection.statement(
            "SELECT count(*) FROM partitions WHERE length(nodes) >= ?1 AND partition < ?2")
        row.bind(1, Int64(command.factor) * Int64(NodeID.byteCount)).bind(2, PartitionID.count)
        defer { row.reset() }
        guard try row.step(), row.integer(0) == Int64(PartitionID.count) else {
            return result(.preconditionFailed, "some partitions have too few nodes")
        }
        cluster.settings.replicationFactor = command.factor
        cluster.settings.targetReplicationFactor = 0
        cluster.settings.replicationEpoch = command.epoch
        return try store(cluster)
    }

    func store(_ cluster: ProtoChanges) throws(SQLiteError) -> [UInt8] {
        guard let value: [UInt8] = try? cluster.serializedBytes() else {
            return result(.invalidCommand, "the settings cannot be encoded")
        }
        try connection.statement("UPDATE cluster SET value = ?1, revision = ?2")
            .bind(1, value).bind(2, nextRevision()).run()
        return result(.none)
    }
}

extension SystemLimits {
    static func replicationFactor(_ factor: UInt32) -> String? {
        (1...Limits.replicationFactorMax).contains(Int(factor))
            ? nil : "1 to \(Limits.replicationFactorMax) copies"
    }

    static func ownership(_ name: String) -> String? {
        ["", "BucketOwnerEnforced", "BucketOwnerPreferred", "ObjectWriter"].contains(name)
            ? nil : "the object ownership is unknown"
    }

    static func repairDelay(_ command: ProtoSetRepairDelay) -> String? {
        guard RepairDelay.milliseconds.contains(command.delayMs) else {
            return "the repair delay is out of range"
        }
        return [0, command.delayMs].contains(command.configuredMs)
            ? nil : "the repair delay differs from the configured one"
    }
}
