import AdminAPI
import ArgumentParser
import Core
import Foundation
import S3Base

/// `dstnode key`: access keys, through the admin API of a gateway.
struct KeyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "key",
        abstract: "Create, list, disable, enable, expire, delete and reseal access keys.",
        subcommands: [
            Create.self, List.self, ShowPolicy.self, Disable.self, Enable.self, Expire.self,
            Delete.self, Reseal.self,
        ])

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create",
            abstract: "Create an access key; its secret is shown only once.")

        @Option(
            name: .customLong("account"),
            help: ArgumentHelp("Its account. Default: the built-in one.", valueName: "name"))
        var user: String?
        @Option(
            help: ArgumentHelp(
                "An IAM user of that account, whose rights the key gets.", valueName: "name"))
        var iamUser: String?
        @OptionGroup var restriction: KeyRestriction
        @Option(help: "A description, at most 64 characters.")
        var label = ""
        @Option(
            help: ArgumentHelp(
                "How long it works, such as 90d. Default: no limit.", valueName: "duration"))
        var expires: DurationOption?
        @OptionGroup var options: ReportOptions

        func validate() throws { try user.map(UserCommand.check) }

        func run() async throws {
            var request = NewAccessKey(
                label: label,
                expiresSeconds: try expires.map { try KeyCommand.seconds($0, of: "--expires") },
                policy: try restriction.document())
            request.iamUser = iamUser
            let client = try options.client()
            let created = try await create(request, by: client)
            try Self.show(created, json: options.json)
            let check = KeyCheck(
                client: client, key: created.id, account: user ?? UserName.builtIn, iamUser: iamUser
            )
            if let warning = await check.warning(for: restriction) {
                Terminal.printError("warning: \(warning.printable)")
            }
        }

        static func show(_ created: CreatedAccessKey, json: Bool) throws {
            if json {
                try Terminal.printJSON(created)
            } else {
                Terminal.print("export AWS_ACCESS_KEY_ID=\(created.id)")
                Terminal.print("export AWS_SECRET_ACCESS_KEY=\(created.secret)")
            }
        }

        private func create(
            _ request: NewAccessKey, by client: SignedClient
        ) async throws -> CreatedAccessKey {
            if user != nil || iamUser != nil || request.policy != nil {
                return try await client.call(
                    adminAPI.users.createKey[user ?? UserName.builtIn].sending(request))
            }
            return try await client.call(adminAPI.keys.create.sending(request))
        }
    }

    struct ShowPolicy: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "policy", abstract: "Print the policy that narrows a key.",
            discussion: "Exits with code 1 if the key has none.")

        @Argument(help: "The access key.") var id: String
        @OptionGroup var options: ClientOptions

        func run() async throws {
            let found = try await options.client().call(adminAPI.users.keyPolicy[id])
            guard let policy = found.policy else {
                throw CommandFailure("the key has no policy: it has all rights of its user")
            }
            Terminal.print(policy)
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List the access keys.",
            discussion: "USER is the account, or ACCOUNT/NAME for the key of an IAM user.")

        @OptionGroup var options: ReportOptions

        func run() async throws {
            let list = try await options.client().call(adminAPI.keys.list)
            if options.json { return try Terminal.printJSON(list) }
            var table = TextTable([
                "KEY", "STATE", "CREATED", "EXPIRES", "USED", "USER", "POLICY", "LABEL",
            ])
            for key in list.keys {
                table.append([
                    key.id, state(of: key), time(key.createdMilliseconds),
                    time(key.expiresMilliseconds), time(key.lastUsedMilliseconds),
                    key.user + (key.iamUser.map { "/" + $0 } ?? ""),
                    key.hasPolicy ? "yes" : "-", key.label,
                ])
            }
            Terminal.print(table.text)
        }

        private func state(of key: AccessKeyReport) -> String {
            if !key.isEnabled { return "disabled" }
            if key.isUserDisabled { return "user-disabled" }
            return key.isExpired ? "expired" : "enabled"
        }

        private func time(_ milliseconds: Int64?) -> String {
            milliseconds.map { ISODate.formatPrecise(WallTime(milliseconds: $0)) } ?? "-"
        }
    }

    struct Expire: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "expire",
            abstract: "Set, change or remove the time at which a key stops working.")

        @Argument(help: "The access key.") var id: String
        @Option(
            name: [.customLong("in"), .customLong("expires")],
            help: ArgumentHelp("From now, such as 7d.", valueName: "duration"))
        var delay: DurationOption?
        @Flag(help: "Remove the expiry.")
        var never = false
        @OptionGroup var options: ClientOptions

        func validate() throws {
            guard never == (delay == nil) else {
                throw ValidationError("give either --in or --never")
            }
        }

        func run() async throws {
            guard let delay else {
                try await options.client().call(adminAPI.keys.clearExpiry[id])
                return
            }
            let expiry = AccessKeyExpiry(
                expiresSeconds: try KeyCommand.seconds(delay, of: "--in"))
            try await options.client().call(adminAPI.keys.setExpiry[id].sending(expiry))
        }
    }

    private static func seconds(_ option: DurationOption, of flag: String) throws -> Int64 {
        let seconds = try option.value(of: flag).components.seconds
        guard AccessKeyExpiry.secondsRange.contains(seconds) else {
            throw ValidationError("\(flag): a key must expire in 1 second to 100 years")
        }
        return seconds
    }

    struct Disable: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "disable",
            abstract: "Disable a key: its requests are refused.")

        @Argument(help: "The access key.") var id: String
        @OptionGroup var options: ClientOptions

        func run() async throws {
            try await options.client().call(adminAPI.keys.disable[id])
        }
    }

    struct Enable: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "enable", abstract: "Enable a disabled key.")

        @Argument(help: "The access key.") var id: String
        @OptionGroup var options: ClientOptions

        func run() async throws {
            try await options.client().call(adminAPI.keys.enable[id])
        }
    }

    struct Delete: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "delete", abstract: "Delete a key permanently.")

        @Argument(help: "The access key.") var id: String
        @OptionGroup var options: ClientOptions

        func run() async throws {
            try await options.client().call(adminAPI.keys.delete[id])
        }
    }

    struct Reseal: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "reseal",
            abstract:
                "Re-encrypt all keys with the new CLUSTER_SECRET, so that the old one can be removed.",
            discussion: """
                Run it once all nodes have NEW,OLD as CLUSTER_SECRET. Clients are not affected. \
                Exits with code 1 if the gateway cannot decrypt some keys.
                """)

        @OptionGroup var options: ClientOptions

        func run() async throws {
            let done = try await options.client().call(adminAPI.keys.reseal)
            Terminal.print("\(done.count) re-encrypted")
            guard done.unreadable.isEmpty else {
                Terminal.printError(
                    """
                    no CLUSTER_SECRET of this gateway decrypts \
                    \(done.unreadable.joined(separator: ", ")): add the secret they were created \
                    with after the new one, or delete and recreate them
                    """)
                throw ExitCode(1)
            }
        }
    }
}
