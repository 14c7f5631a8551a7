import Core
import Messages
import SQLite

/// The erasure coding policy, and the pools of partitions that it needs.
extension SystemChange {
    func setErasureCoding(_ command: ProtoSetErasureCoding) throws(SQLiteError) -> [UInt8] {
        guard var cluster = try cluster() else {
            return result(.preconditionFailed, "the cluster is not initialized")
        }
        if command.isInitial, cluster.settings.isErasureFixed { return result(.none) }
        let members = try storageMemberCount()
        if let profile = ErasureProfile(code: command.profile), members < profile.width,
            command.profile != cluster.settings.erasureProfile
        {
            return result(
                .preconditionFailed,
                "\(profile) needs \(profile.width) disks, and the cluster has \(members)")
        }
        if command.bucket == 0 {
            cluster.settings.erasureProfile = command.profile
            cluster.settings.isErasureFixed = !command.isProvisional
            return try store(cluster)
        }
        guard var bucket = try StoredBuckets.read(id: command.bucket, on: connection) else {
            return result(.noSuchBucket)
        }
        bucket.clearErasureProfile()
        if command.hasProfile { bucket.erasureProfile = command.profile }
        try write(bucket, revision: nextRevision())
        return result(.none, bucket: bucket)
    }

    /// The proposer checks this too, but cannot see a drain that begins at the same time.
    func refusal(ofDraining node: ProtoNode) throws(SQLiteError) -> [UInt8]? {
        let others = try storageMemberCount() - 1
        let row = try connection.statement(
            """
            SELECT max(length(nodes)), partition >> 12 FROM partitions
            WHERE partition >= ?1 AND instr(nodes, ?2) GROUP BY 2 ORDER BY 1 DESC
            """)
        row.bind(1, PartitionID.count).bind(2, node.id)
        defer { row.reset() }
        while try row.step() {
            let width: Int = Int(row.integer(0)) / NodeID.byteCount
            guard others < width else { break }
            // Conversion empties a pool that no policy uses.
            if writer.featureVersion >= FeatureVersion.integrity,
                let profile = ErasureProfile(code: UInt32(clamping: row.integer(1))),
                try !isInUse(profile)
            {
                continue
            }
            return result(
                .preconditionFailed,
                "without \(node.name) there are \(others) storage nodes for \(width) fragments")
        }
        return nil
    }

    /// The rows stay, without nodes, so that the change feed carries the change.
    func retirePool(_ command: ProtoChangePartitions) throws(SQLiteError) -> [UInt8] {
        guard let profile = ErasureProfile(code: command.retirePool), command.assign.isEmpty,
            command.begin.isEmpty, command.commit.isEmpty, command.cancel.isEmpty
        else { return result(.invalidCommand, "an unknown pool, or other changes beside it") }
        if try isInUse(profile) { return result(.preconditionFailed, "\(profile) is in use") }
        let open = try connection.statement(
            "SELECT 1 FROM partitions WHERE partition >> 12 = ?1 AND next <> nodes LIMIT 1")
        let isOpen = try open.bind(1, Int(profile.code)).step()
        open.reset()
        if isOpen { return result(.preconditionFailed, "the pool of \(profile) is not fenced") }
        try connection.statement(
            """
            UPDATE partitions SET nodes = x'', next = x'', revision = ?2 WHERE partition >> 12 = ?1
            """
        ).bind(1, Int(profile.code)).bind(2, nextRevision()).run()
        writer.registers[.epoch] += 1
        return result(.none)
    }

    private func isInUse(_ profile: ErasureProfile) throws(SQLiteError) -> Bool {
        if try cluster()?.settings.erasureProfile == UInt32(profile.code) { return true }
        let rows = try connection.statement("SELECT value FROM buckets")
        defer { rows.reset() }
        while try rows.step() {
            let bucket = try decode(ProtoBucket.self, rows.bytes(0))
            if bucket.erasureProfile == profile.code { return true }
        }
        return false
    }
}

extension SystemLimits {
    static func erasureCoding(_ command: ProtoSetErasureCoding) -> String? {
        if command.profile != 0, ErasureProfile(code: command.profile) == nil {
            return "the erasure profile is unknown"
        }
        if command.bucket == 0, !command.hasProfile { return "only a bucket inherits a profile" }
        let isMisused = command.isInitial ? command.bucket != 0 : command.isProvisional
        return isMisused ? "the flags for formation do not fit the command" : nil
    }
}
