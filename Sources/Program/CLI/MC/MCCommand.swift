import ArgumentParser
import Foundation
import Telemetry

/// What the binary does under the name `mc`: the commands of MinIO's client that entry points and
/// health checks use.
struct MCCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mc", abstract: "The subset of MinIO's client that dstorage's image provides.",
        version: "mc of dstorage \(BuildInfo.version)",
        subcommands: [
            MCAliasCommand.self, MCConfigCommand.self, MCMakeBucket.self, MCList.self,
            MCAnonymousCommand.self, MCReady.self,
        ])

    @OptionGroup var options: MCOptions

    static var isInvoked: Bool { CommandLine.arguments.first?.split(separator: "/").last == "mc" }

    static func runCommandLine() async {
        do {
            var command = try parseAsRoot()
            guard var command = command as? any AsyncParsableCommand else {
                return try command.run()
            }
            try await command.run()
        } catch {
            let code = exitCode(for: error)
            if code.isSuccess || error is ExitCode { exit(withError: error) }
            // The parser's message would repeat the arguments, which may include a secret key.
            report(code == .validationFailure ? unsupported : "\(error)")
            exit(withError: code)
        }
    }

    private static let unsupported =
        "unsupported command or arguments. This image's mc has only alias set, alias remove, mb, "
        + "ls, anonymous set and ready; 'mc COMMAND --help' lists their flags. For anything else, "
        + "run MinIO's client in a container of its own: see \"Replace MinIO\" in the manual"

    static func report(_ text: String) { Terminal.printError("mc: <ERROR> \(text)") }

    /// Continues after a target that fails, and then exits with code 1.
    static func forEach(
        _ targets: [String], failure: String, _ body: (String) async throws -> Void
    ) async throws {
        var hasFailed = false
        for target in targets {
            do { try await body(target) } catch {
                report("\(failure) `\(target)`. \(error)")
                hasFailed = true
            }
        }
        if hasFailed { throw ExitCode.failure }
    }
}

/// The flags that may stand before or after any command.
struct MCOptions: ParsableArguments {
    @Option(
        name: [.long, .customShort("C")],
        help: "Directory of config.json and certs/CAs. Default: MC_CONFIG_DIR, else ~/.mc.")
    var configDir: String?
    @Flag(help: "Do not verify the server's certificate. Default: MC_INSECURE.")
    var insecure = false
    @Flag(name: .shortAndLong, help: "No effect: there are no progress bars.")
    var quiet = false
    @Flag(help: "No effect: there are no colors.")
    var noColor = false

    var directory: String {
        let environment = ProcessInfo.processInfo.environment
        return configDir ?? environment["MC_CONFIG_DIR"] ?? "\(environment["HOME"] ?? "")/.mc"
    }

    var verifiesCertificates: Bool {
        !insecure && !["true", "1"].contains(ProcessInfo.processInfo.environment["MC_INSECURE"])
    }
}
