import ArgumentParser
import IAM

/// The settings of an OIDC provider, other than its mappings.
struct ProviderFlags: ParsableArguments {
    @Option(help: ArgumentHelp("An audience that tokens may have. Repeatable.", valueName: "id"))
    var clientId: [String] = []
    @Option(help: ArgumentHelp("A claim whose values name managed policies.", valueName: "name"))
    var policyClaim: String?
    @Option(help: ArgumentHelp("Offer sign-in to the console, as this client.", valueName: "id"))
    var consoleClientId: String?
    @Option(help: ArgumentHelp("That client's secret, if it has one.", valueName: "file"))
    var consoleSecretFile: String?
    @Option(help: ArgumentHelp("The name on the sign-in button.", valueName: "text"))
    var displayName: String?
    @Option(help: "A scope that sign-in requests besides openid. Repeatable.")
    var scope: [String] = []
    @Option(help: ArgumentHelp("The CAs of the provider's certificate, as PEM.", valueName: "file"))
    var caFile: String?
    @Option(help: ArgumentHelp("Its signing keys. Default: by discovery.", valueName: "url"))
    var jwksUrl: String?

    func applied(to old: ProviderSettings) throws -> ProviderSettings {
        var settings = old
        if let policyClaim { settings.policyClaim = policyClaim }
        if let jwksUrl { settings.jwksUrl = jwksUrl }
        if let caFile {
            settings.caCertificates = caFile.isEmpty ? "" : try IAMCommand.read(caFile)
        }
        if let id = consoleClientId {
            settings.console = id.isEmpty ? nil : old.console ?? .init(clientId: id)
            settings.console?.clientId = id
        }
        if settings.console == nil, consoleSecretFile != nil || displayName != nil || !scope.isEmpty
        {
            throw ValidationError(
                "--console-secret-file, --display-name and --scope need --console-client-id")
        }
        if let path = consoleSecretFile {
            settings.console?.clientSecret = path.isEmpty ? "" : try CommandFailure.reading(path)
        }
        if let displayName { settings.console?.displayName = displayName }
        if !scope.isEmpty { settings.console?.scopes = scope.filter { !$0.isEmpty } }
        return settings
    }
}

/// A change to the mapping of one claim value.
struct MappingFlags: ParsableArguments {
    struct Claim: ExpressibleByArgument {
        let name: String
        let value: String

        init?(argument: String) {
            let parts = argument.split(separator: "=", maxSplits: 1)
            guard parts.count == 2 else { return nil }
            (name, value) = (String(parts[0]), String(parts[1]))
        }
    }

    @Option(help: ArgumentHelp("Such as groups=admins.", valueName: "name=value"))
    var claim: Claim
    @OptionGroup var rights: PolicyAndGroupFlags

    func added(to old: ProviderSettings) -> ProviderSettings {
        changing(old) { policies, groups in
            policies += rights.policy
            groups += rights.group
        }
    }

    func removed(from old: ProviderSettings) throws -> ProviderSettings {
        let subject = "\(claim.name)=\(claim.value)"
        func remove(_ names: [String], from list: inout [String]) throws {
            for name in names {
                let rest = list.filter { $0.lowercased() != name.lowercased() }
                if rest == list { throw CommandFailure("\(subject) is not mapped to \(name)") }
                list = rest
            }
        }
        return try changing(old) { policies, groups in
            if policies.isEmpty, groups.isEmpty { throw CommandFailure("\(subject) is not mapped") }
            if rights.isEmpty { (policies, groups) = ([], []) }
            try remove(rights.policy, from: &policies)
            try remove(rights.group, from: &groups)
        }
    }

    /// Merges the mappings of the claim value into one, which is dropped if it ends up empty.
    private func changing(
        _ old: ProviderSettings, _ change: (inout [String], inout [String]) throws -> Void
    ) rethrows -> ProviderSettings {
        func matches(_ mapping: ProviderSettings.Mapping) -> Bool {
            mapping.claim == claim.name && mapping.value.utf8.elementsEqual(claim.value.utf8)
        }
        let all = old.mappings ?? []
        var policies = all.filter(matches).flatMap { $0.policies ?? [] }
        var groups = all.filter(matches).flatMap { $0.groups ?? [] }
        try change(&policies, &groups)
        var settings = old
        settings.mappings = all.filter { !matches($0) }
        if !policies.isEmpty || !groups.isEmpty {
            settings.mappings?.append(
                .init(claim: claim.name, value: claim.value, policies: policies, groups: groups))
        }
        return settings
    }
}
