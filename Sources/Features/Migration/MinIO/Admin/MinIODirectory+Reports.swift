import Core
import IAM
import Messages
import S3

/// The JSON of the responses to reads.
extension MinIODirectory {
    private typealias JSON = JSONText

    // MARK: Users and groups

    private var users: [IAMEntity] { account.all(.user).filter { !$0.minio.isRoot } }

    package var userNames: [String] { users.map(\.minIOName) }

    package var userList: String {
        let active = usersWithEnabledKey
        return JSON.object(users.map { ($0.minIOName, info(of: $0, active: active)) })
    }

    package var groupList: String { JSON.list(account.all(.group).map(\.minIOName)) }

    package func userInfo(_ name: String) throws -> String {
        info(of: try user(name), active: usersWithEnabledKey)
    }

    package func groupInfo(_ name: String) throws -> String {
        let group = try group(name)
        return JSON.object([
            ("name", JSON.string(name)),
            ("status", JSON.string(group.isDisabled ? "disabled" : "enabled")),
            ("members", JSON.list(members(of: group).map(\.minIOName))),
            ("policy", JSON.string(names(group.attachedPolicies).joined(separator: ","))),
            ("updatedAt", JSON.time(group.createdMs)),
        ])
    }

    private var usersWithEnabledKey: Set<String> {
        Set(keys.values.filter(\.isEnabled).map(\.iamUser))
    }

    /// In MinIO, `disabled` means that no service account of the user works either.
    private func info(of user: IAMEntity, active: Set<String>) -> String {
        let policies = names(user.attachedPolicies).joined(separator: ",")
        let isDisabled = user.isDisabled || ownKey(of: user) != nil && !active.contains(user.id)
        return JSON.object([
            ("policyName", policies.isEmpty ? nil : JSON.string(policies)),
            ("status", JSON.string(isDisabled ? "disabled" : "enabled")),
            ("memberOf", user.groups.isEmpty ? nil : JSON.list(names(user.groups))),
            ("updatedAt", JSON.time(user.createdMs)),
        ])
    }

    private func names(_ ids: [String]) -> [String] {
        Set(ids.compactMap { account[id: $0]?.minIOName }).sorted()
    }

    // MARK: Policies

    package var policyList: String {
        let names = Set(account.all(.policy).map(\.minIOName)).union(CannedPolicies.all.keys)
        return JSON.object(names.sorted().map { ($0, text(ofPolicy: $0)) })
    }

    package func policyInfo(_ name: String, withDates: Bool) throws -> String {
        guard let text = text(ofPolicy: name) else { throw MinIOError.noSuchPolicy }
        guard withDates else { return text }
        let stored = storedPolicy(name).first
        return JSON.object([
            ("PolicyName", JSON.string(name)), ("Policy", text),
            ("CreateDate", stored.map { JSON.time($0.createdMs) }),
            ("UpdateDate", stored?.versions.last.map { JSON.time($0.createdMs) }),
        ])
    }

    /// All statements of a user or a role, and of its groups.
    package static func policy(of policyOwner: IAMEntity, in account: IAMAccount) -> String {
        let policyOwners = [policyOwner] + policyOwner.groups.compactMap { account[id: $0] }
        let attached = Set(policyOwners.flatMap(\.attachedPolicies)).compactMap { account[id: $0] }
        let texts = Dictionary(grouping: attached, by: \.minIOName).values.map(text).sorted()
        return merged(texts + policyOwners.flatMap(\.inlinePolicies).map(\.document))
    }

    private func text(ofPolicy name: String) -> String? {
        let parts = storedPolicy(name)
        return parts.isEmpty ? CannedPolicies.all[name]?.text : Self.text(of: parts)
    }

    /// As it was written. A version that the IAM API has created has no other source.
    static func text(of parts: [IAMEntity]) -> String {
        let versions = parts.compactMap { part in
            part.versions.first { $0.number == part.defaultVersion }
        }
        return versions.first { !$0.minioSource.isEmpty }?.minioSource
            ?? merged(versions.map(\.document))
    }

    private static func merged(_ documents: [String]) -> String {
        let statements = documents.flatMap {
            (try? JSONValue.read(Array($0.utf8)))?["Statement"]?.elements ?? []
        }
        return Statement.document(statements.map { JSON.compact($0) })
    }

    /// Lists which users and groups have which policy. Without any name, it covers all policies.
    package func attachments(users: [String], groups: [String], policies: [String]) -> String {
        func array(_ values: [String]) -> String? { values.isEmpty ? nil : JSON.array(values) }
        func list(_ texts: [String]) -> String { texts.isEmpty ? "null" : JSON.list(texts) }
        func mapping(_ policyOwner: IAMEntity?) -> String? {
            guard let policyOwner else { return nil }
            let inherited = array(
                policyOwner.groups.compactMap { mapping(account[id: $0]) }.sorted())
            guard inherited != nil || !policyOwner.attachedPolicies.isEmpty else { return nil }
            return JSON.object([
                (policyOwner.kind.arnType, JSON.string(policyOwner.minIOName)),
                ("policies", list(names(policyOwner.attachedPolicies))),
                ("memberOfMappings", inherited),
            ])
        }
        let isAll = (users + groups + policies).isEmpty
        var policyOwners: [String: [ProtoEntityKind: [String]]] = [:]
        for policyOwner in account.all(.user) + account.all(.group) {
            for name in names(policyOwner.attachedPolicies) where isAll || policies.contains(name) {
                policyOwners[name, default: [:]][policyOwner.kind, default: []].append(
                    policyOwner.minIOName)
            }
        }
        let byPolicy: [String] = policyOwners.sorted { $0.key < $1.key }.map { name, policyOwners in
            JSON.object([
                ("policy", JSON.string(name)), ("users", list(policyOwners[.user] ?? [])),
                ("groups", list(policyOwners[.group] ?? [])),
            ])
        }
        return JSON.object([
            ("timestamp", JSON.time(now.milliseconds)),
            ("userMappings", array(users.sorted().compactMap { mapping(find(.user, $0)) })),
            ("groupMappings", array(groups.sorted().compactMap { mapping(find(.group, $0)) })),
            ("policyMappings", array(byPolicy)),
        ])
    }

    // MARK: Service accounts

    package func serviceAccountList(of parent: String) -> String {
        JSON.object([("accounts", JSON.array(serviceAccounts(of: [parent])[parent] ?? []))])
    }

    package func accessKeyList(of parents: [String], withKeys: Bool, omitsEmpty: Bool) -> String {
        let known = Set(parents).filter { $0 == rootName || find(.user, $0) != nil }
        let found = withKeys ? serviceAccounts(of: known) : [:]
        return JSON.object(
            known.sorted().filter { !omitsEmpty || found[$0] != nil }.map {
                (
                    $0,
                    JSON.object([
                        ("serviceAccounts", found[$0].map(JSON.array) ?? "null"),
                        ("stsKeys", "null"),
                    ])
                )
            })
    }

    /// - Parameter policy: The key's own, if it has one.
    package func serviceAccountInfo(_ key: ProtoAccessKey, policy: [UInt8]?) -> String {
        var text = CannedPolicies.all["readwrite"]?.text ?? ""
        if let policy {
            text = Self.text(ofKeyPolicy: policy)
        } else if let user = account[id: key.iamUser], !user.minio.isRoot {
            text = Self.policy(of: user, in: account)
        }
        return JSON.object(
            fields(of: key) + [
                ("policy", JSON.string(text)), ("userType", JSON.string("Service Account")),
                ("userProvider", JSON.string("builtin")),
                ("expiration", key.expiresMs == 0 ? nil : JSON.time(key.expiresMs)),
            ])
    }

    /// As it was written.
    static func text(ofKeyPolicy policy: [UInt8]) -> String {
        let source = (try? JSONValue.read(policy)["Id"]?.text()) ?? ""
        let isTranslated = (try? JSONValue.read(Array(source.utf8)).required("Statement")) != nil
        return isTranslated ? source : String(decoding: policy, as: UTF8.self)
    }

    private func serviceAccounts(of parents: Set<String>) -> [String: [String]] {
        var found: [String: [String]] = [:]
        for (id, key) in keys {
            let parent = parentName(ofUser: key.iamUser)
            guard parents.contains(parent), serviceAccount(id) != nil else { continue }
            found[parent, default: []].append(
                JSON.object(fields(of: key) + [("expiration", JSON.time(key.expiresMs))]))
        }
        return found.mapValues { $0.sorted() }
    }

    private func fields(of key: ProtoAccessKey) -> [(String, String?)] {
        [
            ("accessKey", JSON.string(key.id)),
            ("parentUser", JSON.string(parentName(ofUser: key.iamUser))),
            ("accountStatus", JSON.string(key.isEnabled ? "on" : "off")),
            ("impliedPolicy", String(key.policyRevision == 0)),
            ("name", key.name.isEmpty ? nil : JSON.string(key.name)),
            ("description", key.summary.isEmpty ? nil : JSON.string(key.summary)),
        ]
    }
}
