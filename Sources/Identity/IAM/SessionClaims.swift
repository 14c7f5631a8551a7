import Messages
import S3

/// Chooses the claims of an identity token that a session keeps. Every request carries them in its
/// session token, so they must be few.
package struct SessionClaims {
    /// For values that neither a mapping nor one of the session's policies needs now.
    private static let spareBytes = 1024
    private static let alwaysKept: Set<String> = IncompleteClaims.exempt
    /// They describe the token, not its subject.
    private static let rarelyUsed: Set<String> = [
        "exp", "iat", "nbf", "jti", "nonce", "at_hash", "c_hash", "s_hash", "sid", "session_state",
    ]

    private let provider: IAMEntity
    private var claims: [String: [String]]
    /// By claim, the positions of the values that give rights.
    private var mappedPositions: [String: Set<Int>] = [:]

    /// - Parameter account: Of a federated session; `nil` for a role, to which no mapping applies.
    package init(
        _ claims: [String: [String]], of provider: IAMEntity, mappedIn account: IAMAccount?
    ) {
        self.claims = claims
        self.provider = provider
        guard let account else { return }
        let name = provider.provider.policyClaim
        if !name.isEmpty, var values = claims[name] {
            // As in MinIO, one value may list names with commas. A distinguished name is no list.
            let lists = values.count == 1 || account.hasImportedPolicies ? values : []
            for list in lists where !list.contains("=") {
                let names = list.split(separator: ",").map {
                    String($0.drop { $0 == " " }.reversed().drop { $0 == " " }.reversed())
                }
                // MinIO also trims a single name.
                if list.contains(",") || account.hasImportedPolicies {
                    values += names.filter { $0 != list }
                }
            }
            self.claims[name] = values
            mappedPositions[name] = Set(
                values.indices.filter { !account.policies(claimedAs: values[$0]).isEmpty })
        }
        for mapping in provider.provider.mappings {
            let position = self.claims[mapping.claim]?.firstIndex {
                $0.utf8.elementsEqual(mapping.value.utf8)
            }
            if let position { mappedPositions[mapping.claim, default: []].insert(position) }
        }
    }

    /// Enough to find the session's policies.
    package var mapped: [ProtoTokenClaim] { encoded(mappedPositions) }

    /// All that the mappings and these policies need. For bucket policies and later changes, whole
    /// claims are added while they fit, the shortest first. The others are listed as incomplete.
    ///
    /// - Parameter withheld: The claims that the provider left out of the token.
    package func kept(for policies: [Policy], withheld: [String] = []) -> [ProtoTokenClaim] {
        var sample = ClaimSample(for: policies, provider: provider.name)
        var positions = mappedPositions
        var spare = Self.spareBytes
        let sizes = claims.map { name, values in
            (values.reduce(name.utf8.count + 4) { $0 + $1.utf8.count + 2 }, name)
        }
        for (bytes, name) in sizes.sorted(by: <) {
            let values = claims[name] ?? []
            if Self.alwaysKept.contains(name) || bytes <= spare && !Self.rarelyUsed.contains(name) {
                positions[name] = Set(values.indices)
                spare -= bytes
            } else {
                positions[name, default: []].formUnion(sample.positions(of: name, among: values))
            }
        }
        let shortened = claims.filter { name, values in
            (positions[name]?.count ?? 0) < values.count && !Self.rarelyUsed.contains(name)
        }
        let incomplete = IncompleteClaims.list(withheld + shortened.keys.sorted())
        let kept = encoded(positions).filter { $0.name != IncompleteClaims.claim }
        guard !incomplete.isEmpty else { return kept }
        return kept + [.with { ($0.name, $0.values) = (IncompleteClaims.claim, incomplete) }]
    }

    private func encoded(_ positions: [String: Set<Int>]) -> [ProtoTokenClaim] {
        claims.sorted { $0.key < $1.key }.compactMap { name, values in
            guard var kept = positions[name], !kept.isEmpty else { return nil }
            // Shortening must not turn a list into a single value, which variables would accept.
            if kept.count == 1 { kept.formUnion(values.indices.prefix(2)) }
            return .with { ($0.name, $0.values) = (name, kept.sorted().map { values[$0] }) }
        }
    }
}
