/// The claim in which a session lists the claims of which it lacks values, because the provider
/// withheld them or they were too long to keep.
package enum IncompleteClaims {
    package static let claim = "_incomplete"
    /// Every session has all of these.
    package static let exempt: Set<String> = ["sub", "aud"]
    /// Stands for all other claims, in place of a list that would not fit a session token.
    private static let wildcard = "*"
    private static let bytesMax = 512

    package static func list(_ names: [String]) -> [String] {
        names.reduce(0) { $0 + $1.utf8.count + 2 } <= bytesMax ? names : [wildcard]
    }

    /// - Parameter key: A condition key, such as `jwt:groups`.
    static func include(_ key: String, of caller: IAMPrincipal) -> Bool {
        guard let listed = caller.claims[claim], let provider = caller.providerName,
            let name = PolicyContext.claim(in: key, of: provider)?.lowercased(),
            !exempt.contains(name)
        else { return false }
        return listed.map { $0.lowercased() }.contains {
            $0 == wildcard || $0 == name || name.hasPrefix($0 + ".")
        }
    }
}
