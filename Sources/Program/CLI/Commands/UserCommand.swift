import AdminAPI
import ArgumentParser
import Core
import S3Base

/// `dstnode account`: accounts, through the admin API of a gateway.
struct UserCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "account", abstract: "Manage accounts: tenants with their own buckets.",
        discussion: """
            An account owns the buckets that it creates, and has no access to others unless it is \
            granted. Give it a key with `dstnode key create --account NAME`.

            To give an application access to an existing bucket, use `dstnode key create --bucket \
            NAME`. For people, and for rights that change, use `dstnode iam`.
            """,
        subcommands: [Create.self, List.self, Limit.self, Disable.self, Enable.self, Delete.self])

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create", abstract: "Create an account.")

        @Argument(help: "\(UserName.rule).") var name: String
        @Option(help: ArgumentHelp("Lets ACL grants name the account.", valueName: "address"))
        var email: String?
        @Flag(help: "Accept the name of a deleted account, with all that is still granted to it.")
        var reuseName = false
        @OptionGroup var options: ReportOptions

        func validate() throws { try UserCommand.check(name) }

        func run() async throws {
            let user = try await options.client().call(
                adminAPI.users.create.sending(
                    NewUser(name: name, email: email, reuseName: reuseName)))
            if options.json { try Terminal.printJSON(user) }
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "List the accounts.")

        @OptionGroup var options: ReportOptions

        func run() async throws {
            let list = try await options.client().call(adminAPI.users.list.with("usage", "true"))
            if options.json { return try Terminal.printJSON(list) }
            var table = TextTable([
                "USER", "STATE", "CREATED", "KEYS", "BUCKETS", "EMAIL", "ID", "STORED", "LIMITS",
            ])
            for user in list.users {
                table.append([
                    user.name, user.isEnabled ? "enabled" : "disabled",
                    user.createdMilliseconds.map {
                        ISODate.formatPrecise(WallTime(milliseconds: $0))
                    }
                        ?? "-",
                    "\(user.keyCount)", "\(user.bucketCount)", user.email ?? "-",
                    user.accountId, user.storedText, user.limitsText,
                ])
            }
            Terminal.print(table.text)
        }
    }

    struct Disable: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "disable",
            abstract: "Disable an account: the requests of all its keys are refused.")

        @Argument(help: "The account.") var name: String
        @OptionGroup var options: ClientOptions

        func validate() throws { try UserCommand.check(name) }

        func run() async throws {
            try await options.client().call(adminAPI.users.disable[name])
        }
    }

    struct Enable: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "enable", abstract: "Enable a disabled account.")

        @Argument(help: "The account.") var name: String
        @OptionGroup var options: ClientOptions

        func validate() throws { try UserCommand.check(name) }

        func run() async throws {
            try await options.client().call(adminAPI.users.enable[name])
        }
    }

    struct Delete: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "delete",
            abstract: "Delete an account that owns no buckets, with all its keys.")

        @Argument(help: "The account.") var name: String
        @OptionGroup var options: ClientOptions

        func validate() throws { try UserCommand.check(name) }

        func run() async throws {
            try await options.client().call(adminAPI.users.delete[name])
        }
    }

    static func check(_ name: String) throws {
        guard UserName.isValid(name) else {
            throw ValidationError("'\(name.printable)' is not a user name; use \(UserName.rule)")
        }
    }
}
