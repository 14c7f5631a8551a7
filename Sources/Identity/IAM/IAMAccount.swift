import Core
import Messages

/// The entities of one account.
package struct IAMAccount: Sendable {
    private struct Name: Hashable {
        let kind: ProtoEntityKind
        let folded: String

        init(_ kind: ProtoEntityKind, _ name: String) {
            self.kind = kind
            folded = kind == .provider ? name : name.lowercased()
        }
    }

    package let name: String
    private var entities: [String: IAMEntity] = [:]
    private var ids: [Name: String] = [:]
    private var importedPolicyCount: Int = 0

    package init(name: String) { self.name = name }

    package var isEmpty: Bool { entities.isEmpty }

    package var hasImportedPolicies: Bool { importedPolicyCount > 0 }

    /// Also finds a built-in policy.
    package subscript(id id: String) -> IAMEntity? { entities[id] ?? BuiltInPolicies.byID[id] }

    /// Names ignore case, except those of providers.
    package func entity(_ kind: ProtoEntityKind, named name: String) -> IAMEntity? {
        ids[Name(kind, name)].flatMap { entities[$0] }
    }

    /// An entity of this account, or a built-in policy.
    package func entity(at arn: EntityARN) -> IAMEntity? {
        var found: IAMEntity?
        if arn.account == "aws", arn.kind == .policy {
            found = BuiltInPolicies.named(arn.name)
        } else if arn.account.isEmpty || AccountID.matches(arn.account, account: name) {
            found = entity(arn.kind, named: arn.name)
        }
        return found?.path == arn.path ? found : nil
    }

    /// The account's own managed policy of that name, or else the built-in one.
    package func policy(named name: String) -> IAMEntity? {
        entity(.policy, named: name) ?? BuiltInPolicies.named(name)
    }

    /// By name, without built-in policies.
    package func all(_ kind: ProtoEntityKind) -> [IAMEntity] {
        ids.filter { $0.key.kind == kind }.sorted { $0.key.folded < $1.key.folded }
            .compactMap { entities[$0.value] }
    }

    package mutating func apply(_ change: IAMChange) {
        for id in change.delete + change.put.map(\.id) {
            guard let old = entities.removeValue(forKey: id) else { continue }
            if old.kind == .policy, old.isFromArchive { importedPolicyCount -= 1 }
            // The feed skips intermediate states, so another entity may have taken the name.
            let name = Name(old.kind, old.name)
            if ids[name] == id { ids[name] = nil }
        }
        for entity in change.put {
            if entity.kind == .policy, entity.isFromArchive { importedPolicyCount += 1 }
            entities[entity.id] = entity
            if !Self.isRetirement(id: entity.id) { ids[Name(entity.kind, entity.name)] = entity.id }
        }
    }
}

/// Entities of one account to store and to delete, in one step.
package struct IAMChange: Equatable, Sendable {
    package var put: [IAMEntity]
    /// The ids of the entities to delete.
    package var delete: [String]

    package init(put: [IAMEntity] = [], delete: [String] = []) {
        self.put = put
        self.delete = delete
    }

    package var isEmpty: Bool { put.isEmpty && delete.isEmpty }
}
