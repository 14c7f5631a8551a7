import Core
import IAM
import Messages
import S3

/// The section `iam` of the provisioning file.
extension EntitySpec {
    private typealias Problem = ProvisionProblem

    /// An entity refers only to those of earlier sections.
    private static let sections: KeyValuePairs<String, ProtoEntityKind> = [
        "policies": .policy, "groups": .group, "users": .user, "providers": .provider,
        "roles": .role,
    ]

    static var sectionNames: [String] { sections.map(\.key) }

    /// - Parameter problems: Gets the first mistake of each entry.
    static func read(
        _ iam: Field, accounts: [String], problems: inout [ProvisionProblem]
    ) throws(ProvisionProblem) -> [EntitySpec] {
        if iam.value.content == .null { return [] }
        try iam.expect(sectionNames)
        var all: [EntitySpec] = []
        for (section, kind) in sections {
            var seen: Set<[String]> = []
            for entry in try iam[section]?.items() ?? [] {
                do throws(Problem) {
                    let spec = try read(kind, entry, accounts: accounts)
                    let name = kind == .provider ? spec.name : spec.name.lowercased()
                    guard seen.insert([spec.account, name]).inserted else {
                        throw entry.problem("\(spec.name) is listed twice", "keep one entry")
                    }
                    all.append(spec)
                } catch { problems.append(error) }
            }
        }
        return all
    }

    private static func fields(of kind: ProtoEntityKind) -> [String] {
        let commonFields = ["name", "account", "path", "policies", "inline_policies"]
        return switch kind {
        case .policy: ["name", "account", "path", "document", "description", "tags"]
        case .user: commonFields + ["groups", "tags"]
        case .role: commonFields + ["trust", "max_session", "description", "tags"]
        case .provider:
            [
                "url", "account", "client_ids", "policy_claim", "mappings", "console",
                "ca_certificates", "ca_certificates_file", "ca_certificates_env", "jwks_url",
                "tags",
            ]
        default: commonFields
        }
    }

    private static func read(
        _ kind: ProtoEntityKind, _ entry: Field, accounts: [String]
    ) throws(Problem) -> EntitySpec {
        if let keys = entry["keys"] {
            throw keys.problem("is not a field here", "list keys at the top, with iam_user: NAME")
        }
        if let members = entry["users"] ?? entry["members"] {
            throw members.problem("is not a field here", "give each user groups: [NAME]")
        }
        try entry.expect(fields(of: kind))
        let field = try entry.required(kind == .provider ? "url" : "name")
        let text = try field.text()
        var spec = EntitySpec(
            kind: kind, account: try ProvisionSpec.user(entry["account"], among: accounts),
            name: try field.checked("write the issuer as in its tokens") {
                kind == .provider ? try IAMSyntax.providerName(ofURL: text) : text
            })
        spec.path = try entry["path"]?.text()
        spec.summary = try entry["description"]?.text()
        spec.policies = try entry["policies"]?.names()
        spec.groups = try entry["groups"]?.names()
        spec.tags = try entry["tags"]?.members().map { key, field throws(Problem) in
            let value = try field.text()
            return .with { ($0.key, $0.value) = (key, value) }
        }
        spec.inlinePolicies = try entry["inline_policies"]?.members().map {
            name, field throws(Problem) in
            let document = try field.document(.identity)
            return .with { ($0.name, $0.document) = (name, document) }
        }
        spec.maxSessionSeconds = try entry["max_session"]?.sessionSeconds()
        switch kind {
        case .policy: spec.document = try entry.required("document").document(.identity)
        case .role: spec.trustPolicy = try entry.required("trust").document(.trust)
        case .provider: try spec.readProvider(entry, url: text)
        default: break
        }
        try entry.checked("see \"Provisioning\" in the manual") { try spec.checkAlone() }
        return spec
    }

    /// The IAM API's checks, apart from references, which depend on the cluster.
    private func checkAlone() throws(S3Error) {
        var alone = self
        var directory = IAMDirectory()
        let now = WallTime(milliseconds: 0)
        (alone.policies, alone.groups, alone.settings.mappings) = (nil, nil, nil)
        var entity = newEntity(now: now)
        if kind == .provider, account != UserName.builtIn {
            directory.apply(IAMChange(put: [entity]), to: UserName.builtIn)
        }
        _ = try alone.apply(to: &entity, in: directory[account: account], now: now)
        try directory.validate(IAMChange(put: [entity]), of: account)
    }

    private mutating func readProvider(_ entry: Field, url: String) throws(Problem) {
        self.url = url
        clientIDs = try entry["client_ids"]?.names()
        settings.policyClaim = try entry["policy_claim"]?.text()
        settings.caCertificates = try entry.resolved("ca_certificates")?.text()
        settings.jwksUrl = try entry["jwks_url"]?.text()
        settings.mappings = try entry["mappings"]?.items().map { field throws(Problem) in
            try field.expect(["claim", "value", "policies", "groups"])
            let policies = try field["policies"]?.names()
            let groups = try field["groups"]?.names()
            guard policies?.isEmpty == false || groups?.isEmpty == false else {
                throw field.problem("grants nothing", "add policies or groups")
            }
            return ProviderSettings.Mapping(
                claim: try field.required("claim").text(),
                value: try field.required("value").text(),
                policies: policies, groups: groups)
        }
        guard let console = entry["console"] else { return }
        removesConsole = console.value.text == "none"
        if removesConsole { return }
        try console.expect([
            "client_id", "client_secret", "client_secret_file", "client_secret_env", "display_name",
            "scopes",
        ])
        settings.console = .init(clientId: try console.required("client_id").text())
        settings.console?.displayName = try console["display_name"]?.text()
        settings.console?.scopes = try console["scopes"]?.names()
        guard let field = try console.resolved("client_secret") else { return }
        let secret = try field.secret(named: "client_secret")
        guard secret.utf8.count <= IAMLimits.clientSecretBytesMax, secret.printable == secret else {
            throw field.problem(
                "is not a valid secret",
                "use one line of up to \(IAMLimits.clientSecretBytesMax) bytes")
        }
        clientSecret = secret
    }
}

extension Field {
    /// A list, or one value. Each is returned once.
    fileprivate func names() throws(ProvisionProblem) -> [String] {
        var names: [String] = []
        for item in value.text == nil ? try items() : [self] {
            let name = try item.text()
            if name.contains(", ") { throw item.invalid("one name", "write a list as [a, b]") }
            if !names.contains(name) { names.append(name) }
        }
        return names
    }

    /// Of a mapping, by name.
    fileprivate func members() throws(ProvisionProblem) -> [(String, Field)] {
        if value.content == .null || value.items == [] { return [] }
        guard case .mapping(let fields) = value.content else {
            throw problem("is not a mapping", "write NAME: VALUE for each, without hyphens")
        }
        return fields.keys.sorted().compactMap { name in self[name].map { (name, $0) } }
    }

    fileprivate func document(_ kind: Policy.Kind) throws(ProvisionProblem) -> String {
        String(decoding: try policy(kind: kind), as: UTF8.self)
    }

    fileprivate func sessionSeconds() throws(ProvisionProblem) -> UInt32 {
        let text = try text()
        let parsed = Int64(text) ?? DurationText.parse(text)?.components.seconds
        guard let seconds = parsed.flatMap({ UInt32(exactly: $0) }),
            IAMLimits.sessionSeconds.contains(seconds)
        else { throw invalid("a session's duration", "use 1h to 12h") }
        return seconds
    }
}
