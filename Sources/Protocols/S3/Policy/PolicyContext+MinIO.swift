/// Marks a statement of a translated policy that MinIO would match against other values than S3
/// does. Its `Sid` starts with ``sidPrefix``. Such an `Allow` must apply in both readings of a
/// request, and such a `Deny` in either.
package enum MinIOReading {
    package static let sidPrefix: String = "ReadAsInMinIO"

    /// The keys whose value may differ. So may the text that a `?` matches, which is a byte there.
    package static let keys: Set<ConditionKey> = [
        .existingObjectTag, .requestObjectTag, .requestObjectTagKeys, .versionID, .copySource,
        .remainingRetentionDays, .legalHold, .signatureAge, .locationConstraint,
    ]
}

extension PolicyContext {
    /// The value that MinIO gives to one of ``MinIOReading/keys``.
    func minIOValue(of key: ConditionKey, tag: String?) -> String? {
        let source: String? = headers["x-amz-copy-source"]
        switch key {
        case .existingObjectTag:
            // It has an object's own tags only in a request that is about nothing else.
            let seesObject: Bool = source == nil && query?.has("attributes") != true
            return tag.flatMap { (seesObject ? existingTags : minIORequestTags)?[$0] }
        case .requestObjectTag: return tag.flatMap { minIORequestTags?[$0] }
        case .versionID:
            return query?["versionId"] ?? source.flatMap { try? CopySource($0) }?.version
        case .copySource: return source
        case .remainingRetentionDays where query?.has("retention") == true:
            return retention.map { String($0.remainingDays(at: requestTime)) }
        case .legalHold: return headers["x-amz-object-lock-legal-hold"]
        case .signatureAge where signature?.place == .query:
            return signature?.signedAt.map {
                String(max(0, requestTime.milliseconds - $0.milliseconds))
            }
        default: return nil
        }
    }

    /// Also in requests that ignore the header, and never those that a copy takes over.
    var minIORequestTags: TagSet? {
        query?.has("tagging") == true ? requestTags : try? TagSet.parse(headers)
    }
}

extension IdentityPolicies {
    /// MinIO lets the policies of a web identity deny its sign-in. In AWS they cannot.
    package func deniesMinIOSignIn(in context: PolicyContext) -> Bool {
        let request: ServiceRequest = ServiceRequest(
            "sts:AssumeRoleWithWebIdentity", on: "*", caller: nil)
        var budget: MatchBudget = MatchBudget()
        return entries.lazy.flatMap(\.policy.statements).contains {
            $0.isDeny && $0.hasMinIOReading
                && ($0.mismatch(request, in: context, budget: &budget) == nil || budget.isExhausted)
        }
    }
}
