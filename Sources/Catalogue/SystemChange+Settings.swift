import Core
import Messages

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

    private func store(_ cluster: ProtoChanges) throws(SQLiteError) -> [UInt8] {
        guard let value: [UInt8] = try? cluster.serializedBytes() else {
            return result(.invalidCommand, "the settings cannot be encoded")
        }
        try connection.statement("UPDATE cluster SET value = ?1, revision = ?2")
            .bind(1, value).bind(2, nextRevision()).run()
        return result(.none)
    }
}

extension SystemLimits {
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
