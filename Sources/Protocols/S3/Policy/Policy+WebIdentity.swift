extension Policy {
    /// Whether this trust policy lets the bearer of a verified token assume the role. An `Allow`
    /// must name the provider: `*` does not admit every user of an issuer.
    ///
    /// - Parameters:
    ///   - account: Of the role and the provider.
    ///   - keys: The token's claims as `PROVIDER:CLAIM`, and the request's `sts:` keys.
    package func decide(
        webIdentityOf providerName: String, account: String, keys: [String: [String]],
        context: PolicyContext, action: String = "sts:AssumeRoleWithWebIdentity"
    ) -> AccessDecision {
        var bearer = IAMPrincipal(kind: .federated, account: account, id: "", name: "")
        bearer.providerName = providerName
        for (key, values) in keys {
            guard let claim = PolicyContext.claim(in: key, of: providerName) else { continue }
            bearer.claims[claim] = values
        }
        var context = context
        context.principal = .iam(bearer, accessKeyID: "")
        (context.resourceOwner, context.serviceKeys) = (account, keys)
        return trustDecision(ServiceRequest(action, on: "*", caller: nil), context, naming: .itself)
    }

    func trustDecision(
        _ request: ServiceRequest, _ context: PolicyContext, naming: PrincipalPattern.Match
    ) -> AccessDecision {
        var budget = MatchBudget()
        switch evaluate(request, in: context, naming: naming, budget: &budget) {
        case .allow(let statement): return .allowedByTrust(statement)
        case .deny(let statement): return .denied(by: .trustPolicy, statement)
        case .noMatch: return .notAllowed(by: .trustPolicy)
        }
    }

    /// The claims of that provider's tokens that its conditions and variables name, as it spells
    /// them. They match in any case.
    package func claimNames(of providerName: String) -> Set<String> {
        Set(namedKeys.compactMap { PolicyContext.claim(in: $0, of: providerName) })
    }
}

extension IAMPrincipal {
    /// It stands for the bearer of a token, which has no session yet.
    var isToken: Bool { id.isEmpty }
}
