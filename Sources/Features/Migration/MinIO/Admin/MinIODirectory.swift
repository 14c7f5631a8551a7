import Core
import IAM
import Messages
import S3

/// The built-in account as MinIO's admin API shows it. Its mutating methods record steps, which
/// must be applied in the order ``keysToDelete``, ``change``, ``keyWrite``.
package struct MinIODirectory: Sendable {
    /// A new key, or the replacement of one.
    package struct KeyWrite: Sendable {
        package var command = ProtoCreateAccessKey()
        /// To be encrypted into the command; `nil` if it stays.
        package var secret: String?
    }

    package private(set) var account: IAMAccount
    /// All of the cluster.
    package let keys: [String: ProtoAccessKey]
    package let rootName: String
    let now: WallTime

    package internal(set) var keysToDelete: [String] = []
    package private(set) var change = IAMChange()
    package internal(set) var keyWrite: KeyWrite?
    /// Where a policy of the request grants less than in MinIO.
    package internal(set) var losses: [String] = []

    package init(
        _ directory: IAMDirectory, keys: [String: ProtoAccessKey], rootName: String, now: WallTime
    ) {
        account = directory[account: UserName.builtIn]
        (self.keys, self.rootName, self.now) = (keys, rootName, now)
    }

    /// MinIO's names are case-sensitive.
    package func find(_ kind: ProtoEntityKind, _ name: String) -> IAMEntity? {
        account[id: account.importedID(kind, named: name).id]
            ?? account.entity(kind, named: name).flatMap {
                $0.minIOName == name && !$0.minio.isRoot ? $0 : nil
            }
    }

    func user(_ name: String) throws(MinIOError) -> IAMEntity {
        if let user = find(.user, name) { return user }
        throw serviceAccount(name) == nil ? .noSuchUser : .notAllowed("that is a service account")
    }

    func group(_ name: String) throws(MinIOError) -> IAMEntity {
        guard let group = find(.group, name) else { throw .noSuchGroup }
        return group
    }

    func members(of group: IAMEntity) -> [IAMEntity] {
        account.all(.user).filter { $0.groups.contains(group.id) }
    }

    /// The key whose id is the user's name. Its other keys are service accounts.
    func ownKey(of user: IAMEntity) -> ProtoAccessKey? {
        keys[user.minIOName].flatMap { $0.iamUser == user.id ? $0 : nil }
    }

    package func serviceAccount(_ id: String) -> ProtoAccessKey? {
        guard let key = keys[id], key.user.isEmpty, find(.user, id)?.id != key.iamUser else {
            return nil
        }
        return key
    }

    /// Keys of the account itself count as the root user's.
    package func parentName(ofUser id: String) -> String {
        guard let user = account[id: id] else { return rootName }
        return user.minio.isRoot ? user.rootKeyID ?? rootName : user.minIOName
    }

    func newEntity(_ kind: ProtoEntityKind, _ name: String, variant: String = "") throws(MinIOError)
        -> IAMEntity
    {
        guard (1...MinIOLimits.nameBytesMax).contains(name.utf8.count), name == name.printable,
            !name.hasPrefix(" "), !name.hasSuffix(" "), !name.contains(",")
        else {
            throw MinIOError(
                400, "XMinioInvalidResource",
                "A name has 1 to \(MinIOLimits.nameBytesMax) bytes, without commas, control "
                    + "characters and spaces at either end.")
        }
        var entity = account.newEntity(kind, forMinIO: name, variant: variant, now: now) {
            keys[$0] != nil || $0 == rootName
        }
        (entity.minio.name, entity.minio.origin) = (name, .adminApi)
        return entity
    }

    mutating func put(_ entity: IAMEntity) {
        // Comparing strings would equate different Unicode spellings in a policy.
        let old: [UInt8]? = try? account[id: entity.id]?.serializedBytes()
        guard old != (try? entity.serializedBytes()) else { return }
        change.put.removeAll { $0.id == entity.id }
        change.put.append(entity)
        account.apply(IAMChange(put: [entity]))
    }

    mutating func delete(_ ids: [String]) {
        change.delete += ids
        account.apply(IAMChange(delete: ids))
    }
}
