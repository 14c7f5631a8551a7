/// One statement, compiled.
struct PolicyStatement: Sendable {
    /// The first element that does not match a request.
    enum Mismatch {
        case action, principal, resource
        case condition(Int)
    }

    let label: StatementLabel
    let isDeny: Bool
    /// `NotAction` is already inverted.
    var actions = PolicyActionSet()
    var principals: [PrincipalPattern] = [.everyone]
    var isNotPrincipal = false
    var resources: [PolicyPattern] = []
    var isNotResource = false
    var conditions: [PolicyCondition] = []
    var services = ServiceScope()
    /// See ``MinIOReading``.
    var hasMinIOReading: Bool = false

    /// Checks the cheapest elements first.
    ///
    /// - Parameter naming: How closely an `Allow` must name the caller.
    /// - Returns: `nil` if the statement applies.
    func mismatch(
        _ action: PolicyAction, on resource: PolicyResource, in context: PolicyContext,
        naming: PrincipalPattern.Match = .account, budget: inout MatchBudget
    ) -> Mismatch? {
        guard actions.contains(action) else { return .action }
        guard selects(context.principal, owner: context.resourceOwner, naming: naming) else {
            return .principal
        }
        let own = scopeMismatch(action, on: resource, in: context, budget: &budget)
        guard hasMinIOReading, (own == nil) != isDeny else { return own }
        var other = context
        other.readsAsMinIO = true
        let inMinIO = scopeMismatch(action, on: resource, in: other, budget: &budget)
        return inMinIO == nil ? nil : own ?? inMinIO
    }

    /// Of its resources and conditions.
    private func scopeMismatch(
        _ action: PolicyAction, on resource: PolicyResource, in context: PolicyContext,
        budget: inout MatchBudget
    ) -> Mismatch? {
        let isListed = resources.contains {
            $0.matches(resource.path, for: action, in: context, budget: &budget) ?? listsUnresolved
        }
        guard isListed != isNotResource else { return .resource }
        return failingCondition(for: action, in: context, budget: &budget)
    }

    func mismatch(
        _ request: ServiceRequest, in context: PolicyContext,
        naming: PrincipalPattern.Match = .account, budget: inout MatchBudget
    ) -> Mismatch? {
        switch request {
        case .admin(let action):
            guard services.adminActions.contains(action) else { return .action }
        case .other(let action, let arns):
            let isNamed = services.actions.contains { $0.matches(action, budget: &budget) }
            guard isNamed != services.isNotAction else { return .action }
            let isListed = services.resources?.contains { pattern in
                arns.contains {
                    pattern.matches($0, for: nil, in: context, budget: &budget) ?? listsUnresolved
                }
            }
            guard isListed != isNotResource else { return .resource }
        }
        guard selects(context.principal, owner: context.resourceOwner, naming: naming) else {
            return .principal
        }
        return failingCondition(for: nil, in: context, budget: &budget)
    }

    /// A resource whose variable has no value matches nothing. In `Allow` with `NotResource` that
    /// would grant everything, so there the statement does not apply.
    private var listsUnresolved: Bool { isNotResource && !isDeny }

    func selects(_ caller: PolicyPrincipal, owner: String?, naming: PrincipalPattern.Match) -> Bool
    {
        var needed = isDeny ? .account : naming
        // As in AWS, exempting an account does not exempt its IAM principals.
        if isNotPrincipal, case .iam = caller { needed = .everyone }
        let favors = isDeny == isNotPrincipal
        return principals.contains { $0.match(caller, owner: owner, favors: favors) >= needed }
            != isNotPrincipal
    }

    private func failingCondition(
        for action: PolicyAction?, in context: PolicyContext, budget: inout MatchBudget
    ) -> Mismatch? {
        let failing = conditions.firstIndex {
            if action == .putObject, context.unknownKeys.contains($0.key) { return isDeny }
            return !$0.holds(for: action, in: context, budget: &budget)
        }
        return failing.map { .condition($0) }
    }

    var namedActions: [PolicyAction] { PolicyAction.allCases.filter(actions.contains) }

    /// It applies to some actions, and none of them has `s3:ExistingObjectTag`.
    var ignoresExistingTags: Bool {
        !namedActions.isEmpty && !namedActions.contains(where: \.seesExistingTags)
    }

    /// Whether it has a condition on the object's tags, and its other elements may match.
    func dependsOnTags(
        _ action: PolicyAction, on resource: PolicyResource, in context: PolicyContext,
        budget: inout MatchBudget
    ) -> Bool {
        guard conditions.contains(where: { $0.key == .existingObjectTag }) else { return false }
        switch mismatch(action, on: resource, in: context, budget: &budget) {
        case .action, .principal, .resource: return false
        case .condition, nil: return true
        }
    }

    var isPublic: Bool {
        !isDeny && principals.contains(.everyone) && !conditions.contains(where: \.limitsCallers)
    }
}
