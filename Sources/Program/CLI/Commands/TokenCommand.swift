import AdminAPI
import ArgumentParser
import Core
import Foundation
import NodeConfiguration
import S3Base

/// `dstnode token`: join tokens, through the admin API of a gateway or beside a coordinator.
struct TokenCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "token",
        abstract: "Create, list and revoke join tokens.",
        discussion: """
            With a join token, a storage node or gateway joins the cluster without \
            CLUSTER_SECRET: set JOIN_TOKEN or JOIN_TOKEN_FILE. One token serves any number of \
            nodes of its role until it expires. A node that has joined no longer needs it: its \
            certificate is renewed even after the token has expired or been revoked.

            With a coordinator's settings in the environment (NODE_TYPE=coordinator, \
            CLUSTER_SECRET or CLUSTER_SECRET_FILE) and no endpoint, the command contacts the \
            coordinators directly, so the first gateway can also join with a token.
            """,
        subcommands: [Create.self, List.self, Revoke.self])

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create",
            abstract: "Create a join token; it is shown only once.")

        @Option(help: "storage or gateway.")
        var role: String
        @Option(help: "How long the token is valid, such as 30m, 24h or 90d.")
        var expires: DurationOption = "24h"
        @Option(help: "A description, at most 64 characters.")
        var label = ""
        @OptionGroup var options: ReportOptions

        func validate() throws {
            guard let role = NodeRole(rawValue: role), role != .coordinator else {
                throw ValidationError(
                    "'\(role.printable)' has no join tokens; use storage or gateway (coordinators need "
                        + "CLUSTER_SECRET)")
            }
            guard try expires.value(of: "--expires") >= .seconds(60) else {
                throw ValidationError(
                    "--expires must be at least 1m, such as 30m, 24h or 90d")
            }
        }

        func run() async throws {
            let seconds = try expires.value(of: "--expires").components.seconds
            let created = try await JoinTokenClient(options.connection).create(
                NewJoinToken(role: role, expiresSeconds: Int(seconds), label: label))
            if options.json {
                try Terminal.printJSON(created)
            } else {
                Terminal.print(created.token)
            }
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List the join tokens; tokens are deleted a month after they expire.")

        @OptionGroup var options: ReportOptions

        func run() async throws {
            let list = try await JoinTokenClient(options.connection).list()
            if options.json { return try Terminal.printJSON(list) }
            var table = TextTable(["TOKEN", "ROLE", "STATE", "CREATED", "EXPIRES", "LABEL"])
            for token in list.tokens {
                table.append([
                    token.id, token.role, token.state,
                    ISODate.formatPrecise(WallTime(milliseconds: token.createdMilliseconds)),
                    ISODate.formatPrecise(WallTime(milliseconds: token.expiresMilliseconds)),
                    token.label,
                ])
            }
            Terminal.print(table.text)
        }
    }

    struct Revoke: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "revoke",
            abstract: "Revoke a join token.",
            discussion: "Nodes that have already joined with it stay in the cluster.")

        @Argument(help: "The token's ID, from `dstnode token list`.") var id: String
        @OptionGroup var options: ClientOptions

        func run() async throws {
            try await JoinTokenClient(options).revoke(id)
        }
    }
}
