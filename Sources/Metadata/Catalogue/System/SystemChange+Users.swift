import Core
import Foundation
import Messages
import SQLite

/// Users, and the keys that are created for them or with a policy.
///
/// A deleted user keeps its row, because grants and policies may still name it.
extension SystemChange {
    /// Also `false` for a name that never was a user's.
    func isDeletedUser(_ name: String) throws(SQLiteError) -> Bool {
        try hasRow("SELECT 1 FROM users WHERE name = ?1 AND is_deleted", name)
    }

    func createUser(_ command: ProtoCreateUser) throws(SQLiteError) -> [UInt8] {
        let name = command.name
        if try hasRow("SELECT 1 FROM users WHERE name = ?1 COLLATE NOCASE AND NOT is_deleted", name)
        {
            return result(.preconditionFailed, "a user named \(name) exists")
        }
        if !command.email.isEmpty, try hasRow("SELECT 1 FROM users WHERE email = ?1", command.email)
        {
            return result(.preconditionFailed, "another user has the address \(command.email)")
        }
        if hasIAM, let other = try account(withIDOf: name) {
            return result(.preconditionFailed, "\(name) would have the account id of \(other)")
        }
        let wasDeleted = try isDeletedUser(name)
        if wasDeleted, !command.reusesName {
            return result(
                .preconditionFailed,
                "a deleted user was named \(name), and a new one would get its objects and what "
                    + "ACLs and policies still grant it; --reuse-name accepts that")
        }
        if writer.registers[.userCount] >= CatalogueLimits.usersMax {
            return result(.tooMany, "users")
        }
        if !wasDeleted {
            if writer.registers[.userNameCount] >= CatalogueLimits.userNamesMax {
                return result(.tooMany, "names of deleted users; reuse one")
            }
            writer.registers[.userNameCount] += 1
        }
        writer.registers[.userCount] += 1
        try write(
            ProtoUser.with {
                $0.name = name
                $0.email = command.email
                $0.isEnabled = true
                $0.createdMs = time
            })
        return result(.none)
    }

    func setEnabled(_ command: ProtoSetUserEnabled) throws(SQLiteError) -> [UInt8] {
        guard var user = try user(command.name) else { return result(.noSuchUser, command.name) }
        if user.isEnabled != command.isEnabled {
            user.isEnabled = command.isEnabled
            if !user.isEnabled { user.sessionGeneration &+= 1 }
            try write(user)
        }
        return result(.none)
    }

    func setLimits(_ command: ProtoSetAccountLimits) throws(SQLiteError) -> [UInt8] {
        if command.account == UserName.builtIn, var cluster = try cluster() {
            cluster.settings.builtInLimits = command.limits
            return try store(cluster)
        }
        guard var user = try user(command.account) else {
            return result(.noSuchUser, command.account)
        }
        user.limits = command.limits
        try write(user)
        return result(.none)
    }

    func deleteUser(_ name: String) throws(SQLiteError) -> [UInt8] {
        guard try user(name) != nil else { return result(.noSuchUser, name) }
        if let bucket = try firstBucket(of: name) {
            return result(
                .preconditionFailed, "\(name) owns buckets, such as \(bucket); delete them first")
        }
        for id in try accessKeys(where: { $0.user == name }) { _ = try removeAccessKey(id) }
        try deleteEntities(of: name)
        try connection.statement(
            "UPDATE users SET is_deleted = 1, email = '', value = x'' WHERE name = ?1"
        ).bind(1, name).run()
        writer.registers[.userCount] -= 1
        try addDeletion(.user, Data(name.utf8))
        return result(.none)
    }

    func createAccessKey(_ command: ProtoCreateAccessKey) throws(SQLiteError) -> [UInt8] {
        if command.hasReplaces, writer.featureVersion >= FeatureVersion.integrity {
            return try replaceAccessKey(command)
        }
        var key = command.key
        if !key.user.isEmpty, try user(key.user) == nil { return result(.noSuchUser, key.user) }
        if try lacksIAMUser(of: key) { return result(.noSuchUser, key.iamUser) }
        if try accessKey(key.id) != nil { return result(.invalidCommand, "the key's id is taken") }
        if writer.registers[.accessKeyCount] >= CatalogueLimits.accessKeysMax {
            return result(.tooMany, "access keys")
        }
        guard hasSpace(forDocumentBytes: command.policy.count) else { return documentsFull }
        let revision = nextRevision()
        key.createdMs = time
        key.policyRevision = command.policy.isEmpty ? 0 : UInt64(revision)
        if !command.policy.isEmpty {
            try put(command.policy, as: .policy, of: .accessKey(key.id))
        }
        writer.registers[.accessKeyCount] += 1
        try write(key, revision: revision)
        return result(.none)
    }

    func user(_ name: String) throws(SQLiteError) -> ProtoUser? {
        let row = try connection.statement(
            "SELECT value FROM users WHERE name = ?1 AND NOT is_deleted")
        row.bind(1, name)
        defer { row.reset() }
        return try row.step() ? try decode(ProtoUser.self, row.bytes(0)) : nil
    }

    func write(_ user: ProtoUser) throws(SQLiteError) {
        // Encoding fails only for text that is not UTF-8, which decoding has refused.
        try connection.statement(
            """
            INSERT OR REPLACE INTO users (name, email, is_deleted, value, revision)
            VALUES (?1, ?2, 0, ?3, ?4)
            """
        ).bind(1, user.name).bind(2, user.email).bind(3, (try? user.serializedBytes()) ?? [])
            .bind(4, nextRevision()).run()
    }

    private func firstBucket(of user: String) throws(SQLiteError) -> String? {
        let row = try connection.statement(
            "SELECT name FROM user_buckets WHERE owner = ?1 ORDER BY name LIMIT 1")
        row.bind(1, user)
        defer { row.reset() }
        return try row.step() ? row.text(0) : nil
    }

    func accessKeys(where matches: (ProtoAccessKey) -> Bool) throws(SQLiteError) -> [String] {
        let rows = try connection.statement("SELECT value FROM access_keys ORDER BY id")
        defer { rows.reset() }
        var ids: [String] = []
        while try rows.step() {
            let key = try decode(ProtoAccessKey.self, rows.bytes(0))
            if matches(key) { ids.append(key.id) }
        }
        return ids
    }

    private func hasRow(_ sql: StaticString, _ text: String) throws(SQLiteError) -> Bool {
        let row = try connection.statement(sql)
        row.bind(1, text)
        defer { row.reset() }
        return try row.step()
    }
}

extension SystemLimits {
    static func user(_ command: ProtoCreateUser) -> String? {
        guard UserName.isValid(command.name), !UserName.isReserved(command.name) else {
            return "the user's name is invalid or reserved"
        }
        return command.email.isEmpty || EmailAddress.normalized(command.email) == command.email
            ? nil : "the e-mail address is invalid"
    }
}
