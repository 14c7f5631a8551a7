import Core
import Messages
import S3

/// Once an account has had a policy with the name of a built-in one, that name must not come to
/// select the built-in policy. An unlisted policy that grants nothing records this.
extension IAMAccount {
    private static let retirementPrefix: String = "ANPARETIRED0"

    static func isRetirement(id: String) -> Bool { id.hasPrefix(retirementPrefix) }

    package func hasRetired(_ policyName: String) -> Bool {
        self[id: retirementID(of: policyName)] != nil
    }

    /// - Returns: `nil` if the name is no built-in policy's, or is retired already.
    package func retirement(of policyName: String, now: WallTime) -> IAMEntity? {
        guard let builtIn = BuiltInPolicies.named(policyName), !hasRetired(builtIn.name) else {
            return nil
        }
        let id: String = retirementID(of: builtIn.name)
        let document: String =
            #"{"Version":"2012-10-17","Statement":[{"Effect":"Allow","#
            + #""Action":"minio:Nothing","Resource":"*"}]}"#
        return .with {
            ($0.id, $0.kind, $0.account, $0.path) = (id, .policy, name, "/")
            ($0.name, $0.createdMs) = ("retired-\(builtIn.name)-\(id.suffix(8))", now.milliseconds)
            $0.versions = [.with { ($0.number, $0.document) = (1, document) }]
            ($0.defaultVersion, $0.lastVersion) = (1, 1)
        }
    }

    /// The change, with the retirement of the names that its deletions would set free.
    package func retiringNames(in change: IAMChange, now: WallTime) -> IAMChange {
        var complete: IAMChange = change
        for policy in change.delete.compactMap({ self[id: $0] }) where policy.kind == .policy {
            // Before feature version 5, an import recorded only the prefixed name.
            let used: String =
                policy.hasMinio
                ? policy.minio.name
                : policy.isImported ? String(policy.name.trimmingPrefix("minio-")) : policy.name
            guard let marker = retirement(of: used, now: now), policy.minio.origin != .canned,
                !complete.put.contains(where: { $0.id == marker.id })
            else { continue }
            complete.put.append(marker)
        }
        return complete
    }

    private func retirementID(of policyName: String) -> String {
        let digest: String = importedID(.policy, named: policyName.lowercased()).digest
        return Self.retirementPrefix + digest.prefix(20).uppercased()
    }
}
