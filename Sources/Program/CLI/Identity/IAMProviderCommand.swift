import ArgumentParser
import IAM
import S3Base

/// The subcommands of `dstnode iam` for OIDC providers.
struct IAMProviderCommand: IAMKindCommand {
    static let (noun, plural) = ("Provider", "providers")
    static let columns = ["name", "arn"]
    static let deletion = "Its sessions end. One that maps claims or has a sign-in needs --force."
    static let configuration = CommandConfiguration(
        commandName: "provider", abstract: "OIDC providers, their claim mappings and sign-in.",
        discussion: "A provider's name is its issuer's URL, with or without the scheme.",
        subcommands: [
            Create.self, Update.self, IAMCommand.List<Self>.self, IAMCommand.Show<Self>.self,
            Attach.self, Detach.self, IAMCommand.Delete<Self>.self,
        ])

    private static let arnName = "OpenIDConnectProviderArn"

    static func all(_ client: IAMClient) async throws -> [IAMItem] {
        try await client.list("OpenIDConnectProviderList", by: "ListOpenIDConnectProviders")
            .texts(of: "Arn").map { IAMItem(name: EntityARN($0)?.name ?? $0, arn: $0) }
    }

    static func item(_ name: String, _ client: IAMClient) async throws -> IAMItem {
        let bare = name.trimmingPrefix("https://").trimmingPrefix("http://")
        guard var item = try await all(client).first(where: { $0.name == bare || $0.arn == name })
        else {
            throw CommandFailure("there is no provider \(name); see `dstnode iam provider list`")
        }
        let provider = try await client.call("GetOpenIDConnectProvider", [arnName: item.arn])
        item.created = provider.text(of: "CreateDate")
        item.clientIds = provider.child("ClientIDList")?.children.map(\.text)
        let reply = try await client.call("GetOpenIDConnectProviderSettings", [arnName: item.arn])
        item.settings = try ProviderSettings(json: try reply.field("Settings").text)
        return item
    }

    static func delete(_ name: String, isForced: Bool, _ client: IAMClient) async throws {
        let item = try await item(name, client)
        if !isForced, let used = item.settings,
            used.console != nil || used.policyClaim != nil || used.mappings?.isEmpty == false
        {
            throw CommandFailure("users may be signing in through \(item.name); add --force")
        }
        try await client.call("DeleteOpenIDConnectProvider", [arnName: item.arn])
    }

    private static func put(_ settings: ProviderSettings, _ arn: String, _ client: IAMClient)
        async throws
    {
        try await client.call(
            "PutOpenIDConnectProviderSettings", [arnName: arn, "Settings": try settings.json()])
    }

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create", abstract: "Create a provider.")

        @Argument(help: "The issuer, exactly as in its tokens.") var url: String
        @OptionGroup var flags: ProviderFlags
        @OptionGroup var options: IAMOptions

        func run() async throws {
            let settings = try flags.applied(to: ProviderSettings())
            guard !flags.clientId.isEmpty || settings.console != nil else {
                throw ValidationError("give --client-id or --console-client-id")
            }
            var parameters = ["Url": url]
            for (number, id) in zip(1..., flags.clientId) {
                parameters["ClientIDList.member.\(number)"] = id
            }
            let client = try options.client()
            let arn = try await client.call("CreateOpenIDConnectProvider", parameters)
                .field(arnName).text
            do {
                if settings != ProviderSettings() { try await put(settings, arn, client) }
            } catch {
                throw CommandFailure(
                    "the provider was created without its settings, which `dstnode iam provider "
                        + "update` sets: \(error)")
            }
            try IAMItem(name: EntityARN(arn)?.name ?? url, arn: arn).printCreated(
                json: options.json)
        }
    }

    struct Update: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "update",
            abstract: "Change a provider's settings.",
            discussion: "A flag replaces its setting or list, and an empty value removes it.")

        @Argument(help: "Its name.") var name: String
        @OptionGroup var flags: ProviderFlags
        @OptionGroup var options: IAMOptions

        func run() async throws {
            let client = try options.client()
            let old = try await item(name, client)
            let settings = try flags.applied(to: old.settings ?? ProviderSettings())
            if settings != old.settings { try await put(settings, old.arn, client) }
            guard !flags.clientId.isEmpty else { return }
            let stored = Set(old.clientIds ?? [])
            let wanted = Set(flags.clientId).subtracting([""])
            for (action, ids) in [
                ("AddClientIDToOpenIDConnectProvider", wanted.subtracting(stored)),
                ("RemoveClientIDFromOpenIDConnectProvider", stored.subtracting(wanted)),
            ] {
                for id in ids.sorted() {
                    try await client.call(action, [arnName: old.arn, "ClientID": id])
                }
            }
        }
    }

    struct Attach: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "attach",
            abstract: "Give policies or groups to the tokens that have a claim.")

        @Argument(help: "Its name.") var name: String
        @OptionGroup var mapping: MappingFlags
        @OptionGroup var options: IAMOptions

        func validate() throws {
            if mapping.rights.isEmpty { throw ValidationError("give --policy or --group") }
        }

        func run() async throws {
            let client = try options.client()
            let old = try await item(name, client)
            try await put(mapping.added(to: old.settings ?? .init()), old.arn, client)
        }
    }

    struct Detach: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "detach",
            abstract: "Remove policies or groups from a claim's mapping; by default all.")

        @Argument(help: "Its name.") var name: String
        @OptionGroup var mapping: MappingFlags
        @OptionGroup var options: IAMOptions

        func run() async throws {
            let client = try options.client()
            let old = try await item(name, client)
            try await put(try mapping.removed(from: old.settings ?? .init()), old.arn, client)
        }
    }
}
