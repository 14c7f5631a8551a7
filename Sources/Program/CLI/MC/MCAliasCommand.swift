import ArgumentParser

/// `mc alias`: sets and removes aliases, each of which names a server and its credentials.
struct MCAliasCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "alias", abstract: "Name a server and its key.",
        subcommands: [Add.self, Remove.self])

    struct Add: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "set", abstract: "Check the key with the server, and store the alias.",
            aliases: ["add"])

        @OptionGroup var options: MCOptions
        @Option(help: "S3v4. With this flag, the server is not contacted.")
        var api: String?
        @Option(help: "auto or on: buckets are always addressed by path.")
        var path = "auto"
        @Argument var name: String
        @Argument var url: String
        @Argument(help: "Default: a line of standard input.") var accessKey: String?
        @Argument(help: "Default: a line of standard input.") var secretKey: String?

        func run() async throws {
            guard api?.lowercased() ?? "s3v4" == "s3v4", ["auto", "on"].contains(path) else {
                throw CommandFailure("Only --api S3v4, and --path auto or on, are supported.")
            }
            let name = name.hasSuffix("/") ? String(name.dropLast()) : name
            guard name.first?.isLetter == true,
                name.allSatisfy({ $0.isLetter || $0.isNumber || "-_".contains($0) })
            else { throw CommandFailure("Invalid alias. Use letters, digits, - and _.") }
            let alias = MCAlias(
                url: url, accessKey: accessKey ?? readLine() ?? "",
                secretKey: secretKey ?? readLine() ?? "", path: path)
            let session = try MCSession(alias, options)
            // A key without the right to list buckets is still valid.
            if api == nil { try await session.send("GET", "/", tolerating: ["AccessDenied"]) }
            try MCAliases.update(in: options.directory) { $0.aliases[name] = alias }
            Terminal.print("Added `\(name)` successfully.")
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Remove an alias.", aliases: ["rm"])

        @OptionGroup var options: MCOptions
        @Argument var name: String

        func run() throws {
            try MCAliases.update(in: options.directory) {
                guard $0.aliases.removeValue(forKey: name) != nil || name == "local" else {
                    throw CommandFailure("No such alias `\(name)` found.")
                }
            }
            Terminal.print("Removed `\(name)` successfully.")
        }
    }
}

struct MCConfigCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "config", abstract: "'config host' is the former name of 'alias'.",
        subcommands: [Host.self])

    struct Host: ParsableCommand {
        static let configuration = CommandConfiguration(
            subcommands: MCAliasCommand.configuration.subcommands)
    }
}
