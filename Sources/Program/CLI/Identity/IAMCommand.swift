import ArgumentParser
import NodeConfiguration
import S3Base

/// The commands for one kind of IAM entity.
protocol IAMKindCommand: AsyncParsableCommand, SendableMetatype {
    /// As in the API's actions: `User`.
    static var noun: String { get }
    static var plural: String { get }
    /// Labels of ``IAMItem/fields``.
    static var columns: [String] { get }
    static var deletion: String { get }

    static func all(_ client: IAMClient) async throws -> [IAMItem]
    static func item(_ name: String, _ client: IAMClient) async throws -> IAMItem
    static func delete(_ name: String, isForced: Bool, _ client: IAMClient) async throws
}

/// `dstnode iam`: IAM entities, through the IAM API of a gateway.
struct IAMCommand: AsyncParsableCommand {
    private static let fileBytesMax = 128 << 10

    static let configuration = CommandConfiguration(
        commandName: "iam",
        abstract: "Give people and applications access to an account.",
        discussion: """
            IAM users, groups and roles share the buckets of their account, as far as policies \
            allow. For a separate tenant with its own buckets and limits, use `dstnode account`.

            For inline policies, tags and paths, use `aws iam` or a provisioning file.
            """,
        subcommands: [
            IAMUserCommand.self, IAMGroupCommand.self, IAMPolicyCommand.self, IAMRoleCommand.self,
            IAMProviderCommand.self, Whoami.self,
        ])

    static func read(_ path: String) throws(CommandFailure) -> String {
        do {
            return try TextFile.read(path == "-" ? "/dev/stdin" : path, bytesMax: fileBytesMax)
        } catch { throw CommandFailure("\(path) \(error)") }
    }

    struct Whoami: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "whoami",
            abstract: "Print the ARN that the credentials belong to.")

        @OptionGroup var options: ClientOptions

        func run() async throws {
            let sts = try IAMClient(try options.client(), service: "sts", version: "2011-06-15")
            Terminal.print(try await sts.call("GetCallerIdentity").field("Arn").text)
        }
    }

    struct List<Kind: IAMKindCommand>: AsyncParsableCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(commandName: "list", abstract: "List the \(Kind.plural).")
        }

        @OptionGroup var options: IAMOptions

        func run() async throws {
            let items = try await Kind.all(try options.client())
            if options.json { return try Terminal.printJSON([Kind.plural: items]) }
            var table = TextTable(Kind.columns.map { $0.uppercased() })
            for fields in items.map(\.fields) {
                let row = Kind.columns.map { label in fields.first { $0.label == label }?.value }
                table.append(row.map { $0 == "" ? "-" : $0 ?? "-" })
            }
            Terminal.print(table.text)
        }
    }

    struct Show<Kind: IAMKindCommand>: AsyncParsableCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(commandName: "show", abstract: "Show a \(Kind.noun.lowercased()).")
        }

        @Argument(help: "Its name.") var name: String
        @OptionGroup var options: IAMOptions

        func run() async throws {
            let item = try await Kind.item(name, try options.client())
            if options.json { try Terminal.printJSON(item) } else { Terminal.print(item.text) }
        }
    }

    struct Delete<Kind: IAMKindCommand>: AsyncParsableCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(
                commandName: "delete", abstract: "Delete a \(Kind.noun.lowercased()).",
                discussion: Kind.deletion)
        }

        @Argument(help: "Its name.") var name: String
        @Flag(help: "Delete it although it is in use.") var force = false
        @OptionGroup var options: IAMOptions

        func run() async throws {
            try await Kind.delete(name, isForced: force, try options.client())
        }
    }
}
