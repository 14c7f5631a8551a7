import Core
import S3

/// Policies and callers for the tests of IAM. In policy text, `'` is a quotation mark, and `#alice`
/// and `#bob` are account ids. The bucket `pail` and the role `target` belong to alice.
protocol IdentityFixture {}

extension IdentityFixture {
    func allow(_ action: String = "*", on resource: String? = "*", _ more: String...) -> String {
        statement("Allow", action, resource, more)
    }

    func deny(_ action: String = "*", on resource: String? = "*", _ more: String...) -> String {
        statement("Deny", action, resource, more)
    }

    /// A leading `!` selects the `Not` form.
    private func statement(
        _ effect: String, _ action: String, _ resource: String?, _ more: [String]
    ) -> String {
        let members = [("Action", action), ("Resource", resource)].compactMap { name, value in
            value.map { "'\($0.hasPrefix("!") ? "Not" : "")\(name)': '\($0.drop { $0 == "!" })'" }
        }
        return "{'Effect': '\(effect)', \((members + more).joined(separator: ", "))}"
    }

    func to(_ name: String, type: String = "AWS") -> String {
        "'Principal': {'\(type)': '\(name)'}"
    }

    /// `OPERATOR KEY VALUE`
    func when(_ test: String) -> String {
        let words = test.split(separator: " ")
        return "'Condition': {'\(words[0])': {'\(words[1])': '\(words[2])'}}"
    }

    func expanded(_ text: String) -> String {
        text.replacing("#alice", with: AccountID.of("alice")).replacing(
            "#bob", with: AccountID.of("bob"))
    }

    func policy(_ kind: Policy.Kind, _ statements: [String]) throws(S3Error) -> Policy {
        let text = "{'Version': '2012-10-17', 'Statement': [\(statements.joined(separator: ", "))]}"
        return try Policy(Array(expanded(text).replacing("'", with: "\"").utf8), kind: kind)
    }

    func principal(_ kind: IAMPrincipal.Kind = .user, _ name: String = "dev", of account: String)
        -> IAMPrincipal
    {
        var principal = IAMPrincipal(
            kind: kind, account: account, id: kind == .role ? "AROA1" : "AIDA1", name: name)
        principal.tags = ["team": "red"]
        guard kind != .user else { return principal }
        (principal.sessionName, principal.providerName) = ("run", "idp.example/realm")
        principal.claims = ["sub": ["k"], "groups": ["a", "b"], "empty": [""]]
        return principal
    }

    /// Each statement is a policy of its own.
    func caller(_ principal: IAMPrincipal, _ statements: String...) throws -> Authorizer {
        var authorizer = key(of: principal.account)
        authorizer.context.principal = .iam(principal, accessKeyID: "DSTK2")
        authorizer.requester.identityPolicies = IdentityPolicies(
            try statements.enumerated().map { ("group \($0)", try policy(.identity, [$1])) })
        return authorizer
    }

    func key(of account: String, manages: Bool = false) -> Authorizer {
        var requester = Requester(user: account)
        requester.managesAccount = manages
        let context = PolicyContext(
            principal: .user(name: account, accessKeyID: "DSTK1"), now: WallTime(milliseconds: 0))
        return Authorizer(requester: requester, context: context, blocksPublicAccess: false)
    }

    /// Whether it may read the key under a bucket policy with the statements.
    func reads(_ caller: Authorizer, key: String = "k", _ statements: String...) throws -> Bool {
        var bucket = BucketRules(owner: "alice")
        if !statements.isEmpty { bucket.policy = try policy(.bucket("pail"), statements) }
        return decide(caller, .getObject, key: key, in: bucket)?.isAllowed == true
    }

    func decide(
        _ caller: Authorizer, _ action: PolicyAction, key: String = "k",
        in bucket: BucketRules? = BucketRules(owner: "alice"), _ object: ObjectFacts = .stored(nil)
    ) -> AccessDecision? {
        var caller = caller
        caller.context.resourceOwner = bucket?.owner
        return caller.decide(
            action, on: PolicyResource(bucket: "pail", key: Array(key.utf8)), in: bucket,
            object: object)
    }
}
