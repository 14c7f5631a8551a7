import AdminAPI
import Core

/// Asks the gateway whether a new key can do what it was created for. The result is only a warning,
/// because a script may create the bucket or grant the rights afterwards.
struct KeyCheck {
    let client: SignedClient
    let key: String
    let account: String
    let iamUser: String?

    func warning(for restriction: KeyRestriction) async -> String? {
        do {
            guard let bucket = restriction.bucket else { return try await missingRights() }
            return try await warning(
                about: bucket, prefix: restriction.prefix ?? "", writes: !restriction.readOnly)
        } catch {
            return "the key was created, but its rights could not be checked: \(error)"
        }
    }

    private func missingRights() async throws -> String? {
        guard let iamUser else { return nil }
        let answer: PolicyExplanation = try await client.call(route("s3:ListAllMyBuckets", nil))
        guard !answer.isAllowed, answer.statements.allSatisfy({ $0.policy == "key" }) else {
            return nil
        }
        return "the IAM user \(iamUser) has no policy, so this key can do only what bucket "
            + "policies grant it: see `dstnode iam user attach --help`"
    }

    private func warning(about bucket: String, prefix: String, writes: Bool) async throws -> String?
    {
        let object: String = "\(bucket)/\(prefix)x"
        let reading = try route("s3:GetObject", object)
        let response: SignedClient.Response = try await client.send(reading)
        if response.text.contains("<Code>NoSuchBucket<") {
            let flag: String = account == UserName.builtIn ? "" : " --account \(account)"
            return "this key cannot work yet: there is no bucket \(bucket). Check the name, or run "
                + "`dstnode bucket create \(bucket)\(flag)`"
        }
        var answers: [PolicyExplanation] = [try client.decode(response, of: reading)]
        if writes { answers.append(try await client.call(route("s3:PutObject", object))) }
        let denied: [PolicyExplanation] = answers.filter { !$0.isAllowed }
        guard let first = denied.first else { return nil }
        let verbs: [String] = denied.map { $0.action == "s3:GetObject" ? "read" : "write" }
        let fact: String = "this key cannot \(verbs.joined(separator: " or ")) in bucket \(bucket)"
        let owner: String = try await client.call(adminAPI.buckets.show[bucket]).owner
        guard owner != first.user else {
            return "\(fact): \(first.reason). See `dstnode policy explain --key \(key) "
                + "\(first.action) \(object)`"
        }
        let flag: String =
            owner == UserName.builtIn ? "without --account" : "with --account \(owner)"
        return "\(fact), which belongs to the account \(owner). Create the key \(flag), or grant "
            + "access in the bucket's policy"
    }

    private func route(_ action: String, _ resource: String?) throws
        -> AdminRoute<NoBody, PolicyExplanation>
    {
        var request: PolicyExplainRequest = PolicyExplainRequest(action: action, resource: resource)
        request.accessKey = key
        // A policy that requires HTTPS does not make the key useless.
        request.conditions = ["aws:securetransport": "true"]
        return try adminAPI.policy.explain.sending(request)
    }
}
