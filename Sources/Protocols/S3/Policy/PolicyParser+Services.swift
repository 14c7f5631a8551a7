extension PolicyParser {
    /// Reads the actions that are not S3's. The statement already has its resources.
    mutating func readServiceActions(
        _ field: JSONValue.Member, into statement: inout PolicyStatement
    ) throws(JSONError) {
        let isNotAction = field.name == "NotAction"
        statement.services.isNotAction = isNotAction
        var spelled: Set<AdminAction> = []
        var hasStar = false
        for value in try scalars(of: field.value) {
            let name = value.text.lowercased()
            if kind == .trust { try Self.checkTrustAction(value) }
            if name.hasPrefix("admin:") {
                spelled.formUnion(
                    try adminActions(value, withholds: statement.isDeny != isNotAction))
            } else if !name.hasPrefix("s3:") {
                statement.services.actions.append(Wildcard(name))
                if name == "*" { hasStar = true }
            }
        }
        let listsAll = statement.services.resources?.contains(where: \.matchesEverything) ?? true
        let isOnCluster = listsAll != statement.isNotResource
        // Cluster rights are granted only by name. Other statements can only take them away.
        if isOnCluster, statement.isDeny || kind != .identity, hasStar != isNotAction {
            statement.services.adminActions = Set(AdminAction.allCases)
                .subtracting(isNotAction ? spelled : [])
        }
        guard !isNotAction, !spelled.isEmpty else { return }
        // MinIO's policies give admin actions the resource arn:aws:s3:::*.
        let isUnlimited =
            !statement.isNotResource
            && (listsAll || statement.resources.contains(where: \.matchesEverything))
        guard isUnlimited || kind != .identity else {
            throw JSONError(
                offset: field.offset,
                reason: "admin: actions apply to the whole cluster, so they need the Resource *")
        }
        if isUnlimited || statement.isDeny { statement.services.adminActions.formUnion(spelled) }
    }

    private func adminActions(_ value: Scalar, withholds: Bool) throws(JSONError) -> [AdminAction] {
        if let actions = AdminActionNames.matching(value.text, withholds: withholds) {
            return actions
        }
        guard kind == .identity else { return [] }
        throw JSONError(
            offset: value.offset,
            reason: "the action \(value.text.excerpt) is unknown"
                + ForeignNames.suggestion(for: value.text, among: AdminAction.allCases.map(\.name)))
    }

    private static let trustActions = [
        "sts:AssumeRole", "sts:AssumeRoleWithWebIdentity", "sts:AssumeRoleWithSAML",
        "sts:TagSession", "sts:SetSourceIdentity", "sts:SetContext",
    ]

    private static func checkTrustAction(_ value: Scalar) throws(JSONError) {
        let pattern = Wildcard(value.text.lowercased())
        guard !trustActions.contains(where: pattern.matches(lowercased:)) else { return }
        throw JSONError(
            offset: value.offset,
            reason: "the action \(value.text.excerpt) has no effect in a trust policy"
                + ForeignNames.suggestion(for: value.text, among: trustActions))
    }
}
