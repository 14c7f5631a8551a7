import AdminAPI
import ArgumentParser
import Core

/// `dstnode target`: where notifications and replicas go.
struct TargetCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "target", abstract: "Manage the targets of notifications and replication.",
        subcommands: [
            Add.self, Update.self, List.self, Show.self, Test.self, Pause.self, Resume.self,
            Remove.self,
        ])

    struct Named: ParsableArguments {
        @Argument(help: "The target's name.")
        var name: String
        @OptionGroup var options: ReportOptions

        func validate() throws {
            if name.isEmpty { throw ValidationError("the target's name is empty") }
        }

        func perform(_ route: AdminRoute<NoBody, TargetResult>, outcome: String) async throws {
            let result = try await options.show(route[name]) { result in
                "target \(result.name) " + (result.failure.map { "fails: \($0)" } ?? outcome)
            }
            if result.failure != nil { throw ExitCode(2) }
        }
    }

    struct Add: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add",
            abstract: "Test and add a target, and print the ARN by which buckets name it.",
            discussion: """
                A webhook gets a generated signing-secret unless you give one. It is shown once.

                \(TargetFlags.typesHelp)
                """)

        @Option(help: "s3 for replication, or another type for notifications.")
        var type: TargetType
        @Option(help: "Its address, as gateways reach it.")
        var url: String
        @OptionGroup var flags: TargetFlags
        @OptionGroup var target: Named

        func run() async throws {
            var change = try flags.change()
            (change.type, change.url) = (type, url.trimmed)
            try await target.options.show(
                adminAPI.targets.add[target.name].sending(change), text: TargetText.definition)
        }
    }

    struct Update: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "update",
            abstract: "Change a target. Its queues, and whatever is not given, stay.",
            discussion: """
                --account replaces the list of accounts; `--account dstorage` leaves only the \
                built-in one. `--unset signing-secret` generates a new signing secret.
                """)

        @Option(help: "Its address, as gateways reach it.")
        var url: String?
        @Option(help: ArgumentHelp("Remove an option or a secret. Repeatable.", valueName: "name"))
        var unset: [String] = []
        @Flag(help: "Remove the private CA, and trust the system's.")
        var systemCa = false
        @Flag(help: "Use the stored secrets although the URL or the CA changes.")
        var keepSecrets = false
        @OptionGroup var flags: TargetFlags
        @OptionGroup var target: Named

        func validate() throws {
            guard systemCa, flags.targetCaFile != nil else { return }
            throw ValidationError("--system-ca conflicts with --target-ca-file; keep one of them")
        }

        func run() async throws {
            var change = try flags.change()
            change.url = url?.trimmed
            change.unset = unset.isEmpty ? nil : unset
            if systemCa { change.caCertificates = "" }
            guard change != TargetChange() else {
                throw ValidationError("give something to change")
            }
            change.keepSecrets = keepSecrets
            let report = try await target.options.show(
                adminAPI.targets.update[target.name].sending(change), text: TargetText.definition)
            guard report.type == .s3, url != nil else { return }
            Terminal.printError(
                "For another store, run `dstnode replication resync --target \(report.name)`."
            )
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "List the targets.")

        @OptionGroup var options: ReportOptions

        func run() async throws {
            try await options.show(adminAPI.targets.list, text: TargetText.list)
        }
    }

    struct Show: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "show",
            abstract: "Show a target's definition and state, without its secrets.")

        @OptionGroup var target: Named

        func run() async throws {
            try await target.options.show(
                adminAPI.targets.show[target.name], text: TargetText.definition)
        }
    }

    struct Test: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "test",
            abstract: "Connect to a target from the gateway that gets this request.",
            discussion: "A webhook receives a test event. Exits with code 2 if the test fails.")

        @OptionGroup var target: Named

        func run() async throws {
            try await target.perform(adminAPI.targets.test, outcome: "works")
        }
    }

    struct Pause: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "pause",
            abstract: "Stop delivering to a target. Changes are queued, up to its queue limit.")

        @OptionGroup var target: Named

        func run() async throws {
            try await target.perform(adminAPI.targets.pause, outcome: "paused")
        }
    }

    struct Resume: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "resume",
            abstract: "Deliver to a paused target again.")

        @OptionGroup var target: Named

        func run() async throws {
            try await target.perform(adminAPI.targets.resume, outcome: "resumed")
        }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove",
            abstract: "Remove a target that no bucket's configuration names.")

        @Flag(help: "Discard the changes of deleted buckets that still wait for it.")
        var force = false
        @OptionGroup var target: Named

        func run() async throws {
            try await target.perform(
                adminAPI.targets.remove.with("force", if: force), outcome: "removed")
        }
    }
}
