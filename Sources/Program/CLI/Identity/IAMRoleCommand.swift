import ArgumentParser

/// `dstnode iam role`: roles and their trust policies.
struct IAMRoleCommand: IAMPolicyOwnerCommand {
    typealias Rights = PolicyFlags

    static let (noun, plural) = ("Role", "roles")
    static let columns = ["name", "policies", "inline", "arn"]
    static let deletion = "Its sessions end. With --force, its policies are removed from it first."
    static let configuration = CommandConfiguration(
        commandName: "role", abstract: "Roles, which users and web identities assume.",
        subcommands: [Create.self, Update.self] + commonCommands)

    static func item(_ name: String, _ client: IAMClient) async throws -> IAMItem {
        try await itemWithPolicies(name, client)
    }

    struct Settings: ParsableArguments {
        @Option(help: ArgumentHelp("The policy that says who may assume it.", valueName: "file"))
        var trust: String?
        @Option(help: ArgumentHelp("From 1h, the default, to 12h.", valueName: "duration"))
        var maxSession: DurationOption?
        @Option(help: ArgumentHelp("What it is for.", valueName: "text"))
        var description: String?

        /// Without the trust policy.
        func parameters() throws -> IAMClient.Parameters {
            let seconds = try maxSession?.value(of: "--max-session").components.seconds
            return ["MaxSessionDuration": seconds.map { "\($0)" }, "Description": description]
                .compactMapValues { $0 }
        }
    }

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create", abstract: "Create a role; needs --trust.")

        @Argument(help: "Its name.") var name: String
        @OptionGroup var settings: Settings
        @OptionGroup var rights: Rights
        @OptionGroup var options: IAMOptions

        func run() async throws {
            guard let trust = settings.trust else { throw ValidationError("give --trust FILE") }
            var parameters = try settings.parameters()
            parameters["AssumeRolePolicyDocument"] = try IAMCommand.read(trust)
            try await create(name, parameters, rights: rights, options)
        }
    }

    struct Update: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "update", abstract: "Change a role's settings.")

        @Argument(help: "Its name.") var name: String
        @OptionGroup var settings: Settings
        @OptionGroup var options: IAMOptions

        func run() async throws {
            let parameters = try settings.parameters()
            guard settings.trust != nil || !parameters.isEmpty else {
                throw ValidationError("give --trust, --max-session or --description")
            }
            let client = try options.client()
            if let trust = settings.trust {
                let document = ["PolicyDocument": try IAMCommand.read(trust)]
                try await client.call("UpdateAssumeRolePolicy", naming(name, document))
            }
            if !parameters.isEmpty { try await client.call("UpdateRole", naming(name, parameters)) }
        }
    }
}
