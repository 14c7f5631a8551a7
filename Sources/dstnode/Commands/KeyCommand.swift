import AdminAPI
import ArgumentParser
import Core
import Foundation

/// `dstnode key`: access keys, through the admin API of a gateway.
struct KeyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "key",
        abstract: "Create, list, disable, enable, delete and reseal access keys.",
        subcommands: [Create.self, List.self, Disable.self, Enable.self, Delete.self, Reseal.self])

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Create an access key; its secret is shown only once.")

        @Option(help: "A description, at most 64 characters.")
        var label = ""
        @Flag(help: "Print JSON.")
        var json = false
        @OptionGroup var options: ClientOptions

        func run() async throws {
            let created = try await options.client().json(
                "POST", AdminPaths.keys, body: NewAccessKey(label: label),
                as: CreatedAccessKey.self)
            if json {
                try Terminal.sayJSON(created)
            } else {
                Terminal.say("export AWS_ACCESS_KEY_ID=\(created.id)")
                Terminal.say("export AWS_SECRET_ACCESS_KEY=\(created.secret)")
            }
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "List the access keys.")

        @Flag(help: "Print JSON.")
        var json = false
        @OptionGroup var options: ClientOptions

        func run() async throws {
            let list = try await options.client().json(
                "GET", AdminPaths.keys, as: AccessKeyList.self)
            if json { return try Terminal.sayJSON(list) }
            var table = TextTable(["KEY", "STATE", "CREATED", "LABEL"])
            for key in list.keys {
                table.append([
                    key.id, key.isEnabled ? "enabled" : "disabled",
                    Timestamp.iso8601(WallTime(milliseconds: key.createdMilliseconds)), key.label,
                ])
            }
            Terminal.say(table.text)
        }
    }

    struct Disable: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Disable a key: its requests are refused.")

        @Argument(help: "The access key.") var id: String
        @OptionGroup var options: ClientOptions

        func run() async throws {
            try await options.client().checked("POST", AdminPaths.disable(id))
        }
    }

    struct Enable: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Enable a disabled key.")

        @Argument(help: "The access key.") var id: String
        @OptionGroup var options: ClientOptions

        func run() async throws {
            try await options.client().checked("POST", AdminPaths.enable(id))
        }
    }

    struct Delete: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Delete a key permanently.")

        @Argument(help: "The access key.") var id: String
        @OptionGroup var options: ClientOptions

        func run() async throws {
            try await options.client().checked("DELETE", AdminPaths.key(id))
        }
    }

    struct Reseal: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract:
                "Re-encrypt all keys with the new CLUSTER_SECRET, so that the old one can be removed.",
            discussion: """
                Run it once all nodes have NEW,OLD as CLUSTER_SECRET. Clients are not affected. \
                Exits with code 1 if the gateway cannot decrypt some keys.
                """)

        @OptionGroup var options: ClientOptions

        func run() async throws {
            let done = try await options.client().json(
                "POST", AdminPaths.reseal, as: ResealedAccessKeys.self)
            Terminal.say("\(done.count) re-encrypted")
            guard done.unreadable.isEmpty else {
                Terminal.complain(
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
