import Core
import Messages
import SQLite

/// IAM entities. Gateways check names and references, on the revision that a command names.
extension SystemChange {
    var hasIAM: Bool { writer.featureVersion >= FeatureVersion.interoperability }

    private var entities: IAMTable? {
        writer.registers[.iamRevision] == 0 ? nil : IAMTable(connection: connection)
    }

    func changeIAM(_ command: ProtoChangeIAM) throws(SQLiteError) -> [UInt8] {
        let account = command.account
        if account != UserName.builtIn, try user(account) == nil {
            return result(.noSuchUser, account)
        }
        let totals = try entities?.totals(of: account) ?? (revision: 0, bytes: 0)
        guard command.timeline == writer.registers[.timeline],
            command.ifRevision >= max(totals.revision, writer.registers[.iamPrunedRevision])
        else { return result(.preconditionFailed, "the account's entities have changed") }
        let deleted = Set(command.delete)
        if !deleted.isEmpty, try !accessKeys(where: { deleted.contains($0.iamUser) }).isEmpty {
            return result(.preconditionFailed, "the user has access keys")
        }
        // Encoding fails only for text that is not UTF-8, which decoding has refused.
        let values: [[UInt8]] = command.put.map { (try? $0.serializedBytes()) ?? [] }
        if values.contains(where: { $0.count > CatalogueLimits.entityBytesMax }) {
            return result(.tooMany, "bytes in one IAM entity")
        }
        var added = values.reduce(0) { $0 + Self.countedBytes($1) }
        for id in command.put.map(\.id) + command.delete {
            guard let row = try entities?.row(id) else { continue }
            guard row.account == account else { return result(.invalidCommand, "the id is taken") }
            added -= row.bytes
        }
        if added > 0, totals.bytes + added > CatalogueLimits.accountEntityBytesMax {
            return result(.tooMany, "bytes in the IAM entities of this account")
        }
        // Other accounts must not keep administrators from managing their own.
        if added > 0, account != UserName.builtIn,
            writer.registers[.iamBytes] + added > CatalogueLimits.allEntityBytesMax
        {
            return result(.tooMany, "bytes in the IAM entities of this cluster")
        }
        for (entity, value) in zip(command.put, values) { try write(value, entity.id, of: account) }
        for id in command.delete { try write([], id, of: account) }
        return result(.none)
    }

    func deleteEntities(of account: String) throws(SQLiteError) {
        for id in try entities?.ids(of: account) ?? [] { try write([], id, of: account) }
    }

    func lacksIAMUser(of key: ProtoAccessKey) throws(SQLiteError) -> Bool {
        guard hasIAM, !key.iamUser.isEmpty else { return false }
        guard let row = try entities?.row(key.iamUser) else { return true }
        return row.bytes == 0 || row.account != UserName.user(ofOwner: key.user)
    }

    /// Another account, also a deleted one, that policies could not tell from this one. Ids are
    /// short enough to search for a name with a given one.
    func account(withIDOf name: String) throws(SQLiteError) -> String? {
        let id = AccountID.of(name)
        if id == AccountID.of(UserName.builtIn) { return UserName.builtIn }
        let rows = try connection.statement("SELECT name FROM users WHERE name != ?1 ORDER BY name")
        rows.bind(1, name)
        defer { rows.reset() }
        while try rows.step() {
            if AccountID.of(rows.text(0)) == id { return rows.text(0) }
        }
        return nil
    }

    private static func countedBytes(_ value: [UInt8]) -> Int64 {
        value.isEmpty ? 0 : Int64(max(value.count, CatalogueLimits.entityBytesMin))
    }

    /// - Parameter value: Empty to delete the entity.
    private func write(_ value: [UInt8], _ id: String, of account: String) throws(SQLiteError) {
        if entities == nil {
            for statement in IAMTable.schema { try connection.execute(statement) }
        }
        let table = IAMTable(connection: connection)
        let old = try table.row(id)?.bytes
        let new = Self.countedBytes(value)
        let revision = nextRevision()
        try connection.statement("INSERT OR REPLACE INTO iam VALUES (?1, ?2, ?3, ?4, ?5)")
            .bind(1, revision).bind(2, id).bind(3, account).bind(4, new).bind(5, value).run()
        writer.registers[.iamRevision] = revision
        writer.registers[.iamBytes] += new - (old ?? 0)
        writer.registers[.iamDeletionCount] += (new == 0 ? 1 : 0) - (old == 0 ? 1 : 0)
        guard writer.registers[.iamDeletionCount] > CatalogueLimits.entityDeletionsMax else {
            return
        }
        let pruned = try table.pruneOldestDeletion()
        try revocations?.add(.entity, pruned.id)
        writer.registers[.iamPrunedRevision] = pruned.revision
        writer.registers[.iamDeletionCount] -= 1
    }
}

extension SystemLimits {
    static func iam(_ command: ProtoChangeIAM) -> String? {
        let ids = command.put.map(\.id) + command.delete
        if ids.count > CatalogueLimits.entitiesPerCommandMax { return "too many entities" }
        if Set(ids).count != ids.count { return "an entity is named twice" }
        guard ids.allSatisfy({ (1...CatalogueLimits.textBytesMax).contains($0.utf8.count) }) else {
            return "an entity's id is empty or too long"
        }
        guard UserName.isValid(command.account) else { return "the account's name is invalid" }
        return command.put.allSatisfy { $0.account == command.account }
            ? nil : "an entity belongs to another account"
    }
}
