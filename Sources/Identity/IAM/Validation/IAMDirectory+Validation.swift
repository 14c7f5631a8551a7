import Core
import Messages
import S3

extension IAMDirectory {
    /// Checks a change before it is committed: syntax, limits, unique names, documents and
    /// references. Documents and references that are stored already are not checked again.
    ///
    /// - Returns: The policies that it adds.
    @discardableResult
    package func validate(_ change: IAMChange, of account: String) throws(S3Error) -> [Policy] {
        let before = self[account: account]
        var after = before
        after.apply(IAMChange(delete: change.delete + change.put.map(\.id)))
        for entity in change.put {
            try entity.checkFields()
            if let other = after.entity(entity.kind, named: entity.name) {
                throw S3Error(.entityAlreadyExists, "The \(other.title) already exists.")
            }
            after.apply(IAMChange(put: [entity]))
        }
        let created = change.put.filter { before[id: $0.id] == nil }
        for kind in ProtoEntityKind.allCases where created.contains(where: { $0.kind == kind }) {
            try IAMSyntax.check(
                count: after.all(kind).count { !$0.isImported },
                of: "\(kind.arnType) entities in the account",
                atMost: IAMLimits.countMax(of: kind))
        }
        for entity in created where entity.kind == .provider && account != UserName.builtIn {
            guard registration(of: entity) == nil else { continue }
            throw S3Error(
                .accessDenied,
                "The issuer \(entity.provider.url) is not registered. A cluster administrator "
                    + "must first create this provider in the built-in account.")
        }
        try after.checkUnused(change.delete.compactMap { before[id: $0] })
        var policies: [Policy] = []
        for entity in change.put {
            try after.checkReferences(of: entity, old: before[id: entity.id])
            policies += try after.newPolicies(of: entity, old: before[id: entity.id])
        }
        return policies
    }
}

extension IAMAccount {
    fileprivate func checkUnused(_ deleted: [IAMEntity]) throws(S3Error) {
        let shared = deleted.filter { $0.kind == .group || $0.kind == .policy }
        guard !shared.isEmpty else { return }
        let byID = Dictionary(shared.map { ($0.id, $0) }) { first, _ in first }
        for policyOwner in ProtoEntityKind.allCases.flatMap(all) {
            guard let used = policyOwner.references.compactMap({ byID[$0] }).first else { continue }
            let remedy =
                switch (policyOwner.kind, used.kind) {
                case (.provider, _): "remove it from the claim mappings of \(policyOwner.title)"
                case (_, .group): "remove \(policyOwner.title) from it"
                default: "detach it from \(policyOwner.title)"
                }
            throw S3Error(.deleteConflict, "Cannot delete \(used.title): first \(remedy).")
        }
    }

    fileprivate func checkReferences(of entity: IAMEntity, old: IAMEntity?) throws(S3Error) {
        for id in Set(entity.references).subtracting(old?.references ?? []).sorted() {
            guard let used = self[id: id] else {
                throw S3Error(.noSuchEntity, "A policy or group of \(entity.title) does not exist.")
            }
            guard used.isBuiltIn else { continue }
            _ = try newPolicies(of: used, old: nil)
        }
    }

    fileprivate func newPolicies(of entity: IAMEntity, old: IAMEntity?) throws(S3Error) -> [Policy]
    {
        var policies: [Policy] = []
        // As bytes: of two texts that Unicode deems equivalent, only one may parse.
        let stored = Set((old?.documents ?? []).map { Array($0.utf8) })
        for document in entity.documents where !stored.contains(Array(document.utf8)) {
            policies.append(try Self.parse(document, as: .identity))
        }
        if name != UserName.builtIn, policies.contains(where: \.allowsAdminActions) {
            throw S3Error(
                .invalidInput,
                "The \(entity.title) would allow admin: actions, which have no effect in account "
                    + "\(name). Grant cluster rights in the built-in account, \(UserName.builtIn).")
        }
        if entity.kind == .role,
            old?.trustPolicy.utf8.elementsEqual(entity.trustPolicy.utf8) != true
        {
            policies.append(try Self.parse(entity.trustPolicy, as: .trust))
        }
        return policies
    }

    private static func parse(_ document: String, as kind: Policy.Kind) throws(S3Error) -> Policy {
        do {
            return try Policy(Array(document.utf8), kind: kind)
        } catch {
            throw S3Error(.malformedPolicyDocument, error.message)
        }
    }
}
