import Core
import Foundation
import Messages
import SQLite

/// Access keys: creation, state, expiry and last use.
extension SystemChange {
    func accessKey(_ id: String) throws(SQLiteError) -> ProtoAccessKey? {
        let row = try connection.statement("SELECT value FROM access_keys WHERE id = ?1")
        row.bind(1, id)
        defer { row.reset() }
        return try row.step() ? try decode(ProtoAccessKey.self, row.bytes(0)) : nil
    }

    private func write(_ key: ProtoAccessKey) throws(SQLiteError) {
        try write(key, revision: nextRevision())
    }

    func write(_ key: ProtoAccessKey, revision: Int64) throws(SQLiteError) {
        try connection.statement(
            "INSERT OR REPLACE INTO access_keys (id, value, revision) VALUES (?1, ?2, ?3)"
        ).bind(1, key.id).bind(2, (try? key.serializedBytes()) ?? []).bind(3, revision).run()
    }

    /// Adds a key, or replaces the encrypted secret of an existing one. A caller that re-encrypts a
    /// key read it earlier, and the key may have been disabled or deleted since. Neither is undone.
    func putAccessKey(_ new: ProtoAccessKey) throws(SQLiteError) -> [UInt8] {
        if var key = try accessKey(new.id) {
            if key.encryptedSecret != new.encryptedSecret {
                key.encryptedSecret = new.encryptedSecret
                try write(key)
            }
            return result(.none)
        }
        // Only CreateAccessKey checks the user and stores the policy.
        if hasDocuments, !new.user.isEmpty || new.policyRevision != 0 {
            return result(.noSuchAccessKey)
        }
        if hasIAM, !new.iamUser.isEmpty { return result(.noSuchAccessKey) }
        // A key with a creation time is being re-encrypted, so it must not be recreated after its
        // deletion.
        if new.createdMs != 0, try wasDeleted(new.id) { return result(.noSuchAccessKey) }
        if writer.registers[.accessKeyCount] >= CatalogueLimits.accessKeysMax {
            return result(.tooMany, "access keys")
        }
        writer.registers[.accessKeyCount] += 1
        var key = new
        if key.createdMs == 0 { key.createdMs = time }
        try write(key)
        return result(.none)
    }

    /// The owner stays the same.
    func replaceAccessKey(_ command: ProtoCreateAccessKey) throws(SQLiteError) -> [UInt8] {
        var key = command.key
        var expected = command.replaces
        guard let old = try accessKey(key.id) else { return result(.noSuchAccessKey) }
        expected.lastUsedMs = old.lastUsedMs
        guard old == expected else { return result(.preconditionFailed, "the key has changed") }
        guard hasSpace(forDocumentBytes: command.policy.count) else { return documentsFull }
        (key.user, key.iamUser) = (old.user, old.iamUser)
        (key.createdMs, key.lastUsedMs) = (old.createdMs, old.lastUsedMs)
        let revision = nextRevision()
        if !command.policy.isEmpty {
            try deleteDocuments(of: .accessKey(key.id))
            try put(command.policy, as: .policy, of: .accessKey(key.id))
            key.policyRevision = UInt64(revision)
        } else if key.policyRevision == 0 {
            try deleteDocuments(of: .accessKey(key.id))
        } else {
            key.policyRevision = old.policyRevision
        }
        try write(key, revision: revision)
        return result(.none)
    }

    /// Searches only the change feed's recent deletions, which outlast any command in flight.
    private func wasDeleted(_ key: String) throws(SQLiteError) -> Bool {
        let row = try connection.statement("SELECT 1 FROM deletions WHERE kind = ?1 AND id = ?2")
        row.bind(1, SystemDeletion.accessKey.rawValue).bind(2, Data(key.utf8))
        defer { row.reset() }
        return try row.step()
    }

    func setEnabled(_ command: ProtoSetAccessKeyEnabled) throws(SQLiteError) -> [UInt8] {
        guard var key = try accessKey(command.id) else { return result(.noSuchAccessKey) }
        if key.isEnabled != command.isEnabled {
            key.isEnabled = command.isEnabled
            // Replicas of an earlier release would not count it.
            if !key.isEnabled, writer.featureVersion >= FeatureVersion.recovery {
                key.sessionGeneration &+= 1
            }
            try write(key)
        }
        return result(.none)
    }

    func deleteAccessKey(_ command: ProtoDeleteAccessKey) throws(SQLiteError) -> [UInt8] {
        result(try removeAccessKey(command.id) ? .none : .noSuchAccessKey)
    }

    /// - Returns: Whether there was such a key.
    func removeAccessKey(_ id: String) throws(SQLiteError) -> Bool {
        try connection.statement("DELETE FROM access_keys WHERE id = ?1").bind(1, id).run()
        guard connection.changeCount > 0 else { return false }
        try deleteDocuments(of: .accessKey(id))
        writer.registers[.accessKeyCount] -= 1
        try addDeletion(.accessKey, Data(id.utf8))
        return true
    }

    func setExpiry(_ command: ProtoSetAccessKeyExpiry) throws(SQLiteError) -> [UInt8] {
        guard var key = try accessKey(command.id) else { return result(.noSuchAccessKey) }
        if key.expiresMs != command.expiresMs {
            if key.expiresMs != 0, key.expiresMs <= time { key.sessionGeneration &+= 1 }
            key.expiresMs = command.expiresMs
            try write(key)
        }
        return result(.none)
    }

    /// Takes no revision, so that it wakes no watch. Deleted keys are skipped.
    func record(_ uses: [ProtoAccessKeyUse]) throws(SQLiteError) -> [UInt8] {
        for use in uses {
            let used = min(use.timeMs, time)
            guard var key = try accessKey(use.id), used > key.lastUsedMs else { continue }
            key.lastUsedMs = used
            try connection.statement("UPDATE access_keys SET value = ?2 WHERE id = ?1")
                .bind(1, key.id).bind(2, (try? key.serializedBytes()) ?? []).run()
        }
        return result(.none)
    }
}
