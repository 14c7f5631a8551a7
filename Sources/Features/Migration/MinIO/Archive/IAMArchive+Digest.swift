import Core

extension IAMArchive {
    /// Whether it has no credential and no group.
    package var isEmpty: Bool { users.isEmpty && serviceAccounts.isEmpty && groups.isEmpty }

    /// Independent of the order in which MinIO wrote its sets.
    package var digest: String {
        var lines: [[String]] = policies.map { ["policy", $0] + Self.fields(of: $1) }
        lines += groups.map { ["group", $0, "\($1.isEnabled)"] + $1.members.sorted() }
        for (name, key) in Array(users) + Array(serviceAccounts) {
            let state = "\(key.isEnabled) \(key.expiresMilliseconds) \(key.policy == nil)"
            lines.append(
                ["key", name, key.secret, key.parent ?? "", state] + Self.fields(of: key.policy))
        }
        lines += userPolicies.map { ["user mapping", $0] + $1.sorted() }
        lines += groupPolicies.map { ["group mapping", $0] + $1.sorted() }
        let text = lines.map(\.description).sorted().joined()
        return Hex.encode(Digest.of(Array(text.utf8), .sha256))
    }

    private static func fields(of policy: SourcePolicy?) -> [String] {
        (policy?.statements ?? []).map {
            let conditions = $0.conditions.map { "\($0.test) \($0.key) \($0.values.sorted())" }
            let sets = [$0.actions, $0.notActions, $0.resources, $0.notResources, conditions]
            return "\($0.isDeny) \(sets.map { $0.sorted() })"
        }
    }
}
