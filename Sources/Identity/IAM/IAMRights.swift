import Core
import Messages
import S3

/// The IAM principal that credentials stand for.
package enum IAMSubject: Hashable, Sendable {
    case user(account: String, id: String)
    indirect case session(ProtoRoleSession)

    package var account: String {
        switch self {
        case .user(let account, _): account
        case .session(let session): session.account
        }
    }
}

/// A principal, with the policies that apply to it.
package struct IAMRights: Sendable {
    package let principal: IAMPrincipal
    package let policies: IdentityPolicies
    package let policyCount: Int
}

extension IAMDirectory {
    /// - Parameters:
    ///   - corrected: The documents to enforce in place of a managed policy's own, if any.
    ///   - compile: Parses an identity policy.
    /// - Returns: `nil` if the user, the role or the provider no longer exists.
    package func rights(
        of subject: IAMSubject, corrected: @escaping (IAMEntity, IAMAccount) -> [String]?,
        compile: (String) throws(S3Error) -> Policy
    ) throws(S3Error) -> IAMRights? {
        var documents = PolicyDocuments(account: self[account: subject.account])
        documents.corrected = corrected
        guard let principal = principal(subject, adding: &documents) else { return nil }
        var policies: [(source: String, policy: Policy)] = []
        for (source, text) in documents.list { policies.append((source, try compile(text))) }
        return IAMRights(
            principal: principal, policies: IdentityPolicies(policies), policyCount: policies.count)
    }

    /// The texts of the policies that apply to a principal.
    package func documents(of subject: IAMSubject) -> [String] {
        var documents = PolicyDocuments(account: self[account: subject.account])
        return principal(subject, adding: &documents) == nil ? [] : documents.list.map(\.text)
    }

    private func principal(
        _ subject: IAMSubject, adding documents: inout PolicyDocuments
    ) -> IAMPrincipal? {
        switch subject {
        case .user(_, let id):
            guard let user = documents.account[id: id], user.kind == .user else { return nil }
            documents.add(policyOwner: id)
            for group in user.groups { documents.add(policyOwner: group) }
            return IAMPrincipal(.user, user)
        case .session(let session): return principal(of: session, adding: &documents)
        }
    }

    private func principal(
        of session: ProtoRoleSession, adding documents: inout PolicyDocuments
    ) -> IAMPrincipal? {
        let isChained = !session.providerAccount.isEmpty
        let provider =
            self[account: isChained ? session.providerAccount : session.account][
                id: session.provider]
        guard session.provider.isEmpty || provider.flatMap(registration) != nil else { return nil }
        let claims = Dictionary(session.claims.map { ($0.name, $0.values) }, uniquingKeysWith: +)
        var principal: IAMPrincipal
        if session.role.isEmpty {
            guard let provider, !isChained else { return nil }
            documents.add(mappedBy: provider.provider, from: claims, in: self)
            principal = IAMPrincipal(
                kind: .federated, account: session.account,
                id: "\(provider.id):\(session.subject)", name: session.name, path: "/")
        } else {
            guard let role = documents.account[id: session.role] else { return nil }
            documents.add(policyOwner: role.id)
            principal = IAMPrincipal(.role, role)
        }
        principal.sessionName = session.name
        principal.claims = claims
        principal.providerName = isChained ? nil : provider?.name
        for tag in session.tags { principal.tags[tag.key] = tag.value }
        return principal
    }
}

extension IAMPrincipal {
    fileprivate init(_ kind: Kind, _ entity: IAMEntity) {
        self.init(
            kind: kind, account: entity.account, id: entity.id, name: entity.name, path: entity.path
        )
        if entity.hasMinio, !entity.minio.isRoot, entity.name.hasPrefix("minio-") {
            minIOName = entity.minio.name
        }
        for tag in entity.tags { tags[tag.key] = tag.value }
    }
}

/// Collects a principal's policies, each once, with where it comes from.
private struct PolicyDocuments {
    let account: IAMAccount
    private(set) var list: [(source: String, text: String)] = []
    private var seen: Set<String> = []
    var corrected: (IAMEntity, IAMAccount) -> [String]? = { _, _ in nil }

    init(account: IAMAccount) { self.account = account }

    /// - Parameter id: Of a user, a group or a role.
    mutating func add(policyOwner id: String) {
        guard let policyOwner = account[id: id], seen.insert(id).inserted else { return }
        let origin = "\(policyOwner.kind.arnType) \(policyOwner.name)"
        for policy in policyOwner.inlinePolicies {
            list.append(("inline policy \(policy.name) of \(origin)", policy.document))
        }
        for policy in policyOwner.attachedPolicies { add(account[id: policy], of: origin) }
    }

    mutating func add(
        mappedBy provider: ProtoOIDCProvider, from claims: [String: [String]],
        in directory: IAMDirectory
    ) {
        for mapping in provider.mappings {
            // Comparing strings would equate different Unicode spellings of a name.
            let values = claims[mapping.claim] ?? []
            guard values.contains(where: { $0.utf8.elementsEqual(mapping.value.utf8) }) else {
                continue
            }
            for policy in mapping.policies {
                add(account[id: policy], of: "claim \(mapping.claim)")
            }
            for group in mapping.groups { add(policyOwner: group) }
        }
        guard !provider.policyClaim.isEmpty else { return }
        for name in claims[provider.policyClaim] ?? [] {
            for policy in directory.policies(claimedAs: name, in: account) {
                add(policy, of: "claim \(provider.policyClaim)")
            }
        }
    }

    private mutating func add(_ policy: IAMEntity?, of origin: String) {
        guard let policy, seen.insert(policy.id).inserted else { return }
        // An empty document does not parse, so a lost `Deny` allows nothing.
        for text in corrected(policy, account) ?? [policy.defaultDocument ?? ""] {
            list.append(("policy \(policy.name) of \(origin)", text))
        }
    }
}
