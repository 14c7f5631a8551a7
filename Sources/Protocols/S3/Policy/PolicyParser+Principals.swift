import Core

extension PolicyParser {
    mutating func readPrincipals(
        _ field: JSONValue.Member, into statement: inout PolicyStatement
    ) throws(JSONError) {
        statement.isNotPrincipal = field.name == "NotPrincipal"
        guard statement.isDeny || !statement.isNotPrincipal else {
            throw JSONError(offset: field.offset, reason: "NotPrincipal requires the Effect Deny")
        }
        if case .string("*") = field.value.content {
            if statement.isNotPrincipal {
                deniedCallers.append((.noCaller, place(of: field.offset)))
            }
            return
        }
        guard case .object(let types) = field.value.content, !types.isEmpty else {
            throw JSONError(
                offset: field.value.offset, reason: #"expected "*" or {"AWS": [USER, ...]}"#)
        }
        statement.principals = []
        for type in types {
            guard ["AWS", "CanonicalUser", "Service", "Federated"].contains(type.name) else {
                throw JSONError(
                    offset: type.offset,
                    reason: "the principal type \(type.name.excerpt) is not supported")
            }
            for value in try scalars(of: type.value) {
                let principal = try principal(value, type: type.name, of: statement)
                if let principal { add(principal, at: value.offset, to: &statement) }
            }
        }
    }

    /// - Returns: `nil` for a principal of AWS that matches no caller here.
    private func principal(_ value: Scalar, type: String, of statement: PolicyStatement)
        throws(JSONError) -> PrincipalPattern?
    {
        let isService = type == "Service" || type == "Federated"
        if !isService, let pattern = PrincipalPattern(value.text) { return pattern }
        if type == "Federated",
            let pattern = PrincipalPattern(provider: value.text, isToken: kind == .trust)
        {
            return pattern
        }
        let fault: String
        if type == "Federated", kind == .trust {
            fault = ": expected arn:aws:iam::ACCOUNT:oidc-provider/NAME"
        } else if !isService, !ForeignNames.isPrincipal(value.text) {
            fault =
                ": expected *, an account's name or id, or arn:aws:iam::ACCOUNT: with root, "
                + "user/NAME, user/ACCESSKEYID or role/NAME"
        } else if statement.isDeny, !(isService && statement.isNotPrincipal) {
            fault = " in a Deny: it matches no caller"
        } else {
            return nil
        }
        throw JSONError(
            offset: value.offset, reason: "invalid principal \(value.text.excerpt)" + fault)
    }

    private mutating func add(
        _ principal: PrincipalPattern, at offset: Int, to statement: inout PolicyStatement
    ) {
        statement.principals.append(principal)
        if statement.isDeny, principal != .everyone || statement.isNotPrincipal {
            let caller: DeniedCaller = principal == .everyone ? .noCaller : .principal(principal)
            deniedCallers.append((caller, place(of: offset)))
        }
        if statement.isDeny == statement.isNotPrincipal,
            case .member(let account, _, let name) = principal
        {
            deniedCallers.append((.favoredMember(account: account, name: name), place(of: offset)))
        }
    }
}
