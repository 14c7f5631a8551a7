import Core
import Messages
import S3

/// Resolves the names in an identity token's policy claim to policies.
extension IAMAccount {
    /// The id of an entity that is imported from MinIO, where it has this name.
    ///
    /// - Parameter variant: Tells apart several entities for one name.
    package func importedID(
        _ kind: ProtoEntityKind, named source: String, variant: String = ""
    ) -> (id: String, digest: String) {
        let digest: String = Hex.encode(Digest.of("\(name)/\(variant)/\(source)".utf8, .sha256))
        return (kind.idPrefix + IAMPrincipal.importMarker + digest.prefix(20).uppercased(), digest)
    }

    /// The variant of one of the policies that a large one is split into, from 1.
    package static func partVariant(_ number: Int) -> String { ".part\(number)" }

    /// MinIO's policy of exactly this name, or all its parts.
    package func importedPolicies(named source: String) -> [IAMEntity] {
        func find(_ variant: String) -> IAMEntity? {
            self[id: importedID(.policy, named: source, variant: variant).id]
        }
        var found: [IAMEntity] = find("").map { [$0] } ?? []
        var number: Int = 1
        while let part = find(Self.partVariant(number)) {
            found.append(part)
            number += 1
        }
        return found
    }

    /// A name selects MinIO's policy, or else one that was created here, but never an imported one
    /// by its name here. Other software chooses such names, so a built-in policy that could be
    /// mistaken for another, or that grants cluster rights, must be named by its ARN.
    func policies(claimedAs claim: String) -> [IAMEntity] {
        if let builtIn = BuiltInPolicies.byARN[claim] { return [builtIn] }
        let imported: [IAMEntity] = importedPolicies(named: claim)
        guard imported.isEmpty, claim.allSatisfy(\.isASCII), let local = policy(named: claim)
        else { return imported }
        guard local.isBuiltIn else { return local.isImported ? [] : [local] }
        let isAmbiguous: Bool =
            hasImportedPolicies || hasRetired(local.name)
            || !importedPolicies(named: local.name).isEmpty
        return isAmbiguous || BuiltInPolicies.clusterNames.contains(local.name) ? [] : [local]
    }
}

extension IAMDirectory {
    /// A name that any import has brought never selects a built-in policy: the provider's
    /// registration in the built-in account sees the same tokens.
    func policies(claimedAs claim: String, in account: IAMAccount) -> [IAMEntity] {
        account.policies(claimedAs: claim).filter { policy in
            !policy.isBuiltIn || policy.arn == claim
                || accounts.values.allSatisfy {
                    !$0.hasImportedPolicies || $0.importedPolicies(named: claim).isEmpty
                }
        }
    }
}
