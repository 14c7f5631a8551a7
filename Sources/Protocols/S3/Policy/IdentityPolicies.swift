/// All policies of one IAM principal: its own, and those of its groups. One evaluation of them
/// shares one ``PolicyLimits/matchStepsMax``.
package final class IdentityPolicies: Sendable {
    /// `source` names the policy in messages: `policy readonly of group dev`.
    package let entries: [(source: String, policy: Policy)]
    let conditionKeys: Set<ConditionKey>

    static let empty = IdentityPolicies([])

    package init(_ entries: [(source: String, policy: Policy)]) {
        self.entries = entries
        conditionKeys = entries.reduce(into: []) { $0.formUnion($1.policy.conditionKeys) }
    }

    /// - Returns: `nil` if no statement applies.
    func decide(_ action: PolicyAction, on resource: PolicyResource, in context: PolicyContext)
        -> AccessDecision?
    {
        let head = StatementFilter.head(of: resource.path)
        return decide { index, isAllowed, budget in
            let matters = entries[index].policy.filters.contains {
                ($0.isDeny || !isAllowed) && $0.mayApply(action, head: head)
            }
            guard matters else { return .noMatch }
            return entries[index].policy.evaluate(
                action, on: resource, in: context, budget: &budget)
        }
    }

    func decide(_ request: ServiceRequest, in context: PolicyContext) -> AccessDecision? {
        decide { index, _, budget in
            entries[index].policy.evaluate(request, in: context, budget: &budget)
        }
    }

    @inline(__always)
    private func decide(
        by verdict: (_ index: Int, _ isAllowed: Bool, inout MatchBudget) -> PolicyVerdict
    ) -> AccessDecision? {
        var budget = MatchBudget()
        var allowing: (index: Int, statement: StatementLabel)?
        for index in entries.indices {
            switch verdict(index, allowing != nil, &budget) {
            case .deny(let statement): return .deniedByIdentity(entries[index].source, statement)
            case .allow(let statement) where allowing == nil: allowing = (index, statement)
            case .allow, .noMatch: break
            }
        }
        return allowing.map { .allowedByIdentity(entries[$0.index].source, $0.statement) }
    }
}
