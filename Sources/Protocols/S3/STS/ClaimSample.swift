import Core

/// Shortens a claim with many values, such as a user's groups, for a session token.
package struct ClaimSample {
    private let provider: String
    private let conditions: [PolicyCondition]
    private let names: Set<String>
    private var budget = MatchBudget()

    package init(for policies: [Policy], provider: String) {
        self.provider = provider
        conditions = policies.flatMap(\.statements).flatMap(\.conditions).filter {
            $0.key == .foreign
        }
        names = Set(policies.flatMap { $0.claimNames(of: provider) }.map { $0.lowercased() })
    }

    /// The positions of values with which the policies decide as they do with all of them.
    ///
    /// A condition asks whether any or all values pass its test, so one that passes and one that
    /// fails stand for the rest.
    package mutating func positions(of claim: String, among values: [String]) -> Set<Int> {
        let claim = claim.lowercased()
        guard names.contains(claim) else { return [] }
        // A claim with one value could be used as a variable, which one with several cannot.
        var kept = Set(values.indices.prefix(2))
        let context = PolicyContext(principal: .anonymous, now: WallTime(milliseconds: 0))
        for condition in conditions where kept.count < values.count {
            guard budget.spend(1) else { return Set(values.indices) }
            guard PolicyContext.claim(in: condition.tag ?? "", of: provider)?.lowercased() == claim
            else { continue }
            let results = values.map {
                condition.holds(of: $0, for: nil, in: context, budget: &budget)
            }
            guard budget.spend(values.count), !condition.hasVariables else {
                return Set(values.indices)
            }
            kept.formUnion([true, false].compactMap { results.firstIndex(of: $0) })
        }
        return kept
    }
}
