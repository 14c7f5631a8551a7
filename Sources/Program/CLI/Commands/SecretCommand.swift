import ArgumentParser
import Cloud
import Core
import Foundation
import NodeConfiguration

/// `dstnode secret`: reads secrets from a cloud's secret store.
struct SecretCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "secret", abstract: "Fetch secrets from a cloud's secret manager.",
        subcommands: [Fetch.self])

    struct Fetch: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "fetch",
            abstract: "Fetch a secret into a file, using this machine's cloud identity.",
            discussion: """
                REFERENCE is aws:arn:aws:secretsmanager:REGION:ACCOUNT:secret:NAME, \
                gcp:projects/P/secrets/S/versions/V or \
                azure:https://VAULT.vault.azure.net/secrets/NAME. The file has mode 0600 and is \
                written atomically. Failures are retried until --timeout, because a new \
                permission takes minutes to take effect; the command then exits with code 75.
                """)

        @Argument(help: "The location of the secret.") var reference: String
        @Option(help: "The file to write.") var output: String
        @Option(help: "How long to retry.") var timeout: DurationOption = "5m"
        @Option(help: "Azure: client ID of the identity, if the VM has several.")
        var azureClientId: String?

        func run() async throws {
            let limit = try timeout.value(of: "--timeout")
            let environment = SettingText.environment
            let reference: SecretReference
            let clients: CloudClients
            do throws(CloudError) {
                reference = try SecretReference(self.reference.trimmed)
                clients = CloudClients(
                    shell: CloudShell(endpoints: try CloudEndpoints(environment: environment)),
                    azureClientID: azureClientId
                        ?? environment["DISCOVERY_AZURE_CLIENT_ID"])
            } catch {
                Terminal.printError("\(error)")
                throw ExitCode(EX_USAGE)
            }
            let value = try await fetch(reference, clients, limit)
            do {
                try DurableFile.replace(output, with: value)
            } catch {
                Terminal.printError("cannot write the secret: \(error)")
                throw ExitCode(1)
            }
        }

        private func fetch(
            _ reference: SecretReference, _ clients: CloudClients, _ waitLimit: Duration
        ) async throws -> [UInt8] {
            let end = ContinuousClock.now + waitLimit
            var backoff = CloudBackoff()
            var lastKind = ""
            while true {
                // The first attempt is short, so that an unreachable service is reported at once.
                let limit =
                    lastKind.isEmpty ? EndpointConnection.unreachableAfter : CloudLimits.roundTime
                let error: CloudError
                do throws(CloudError) {
                    return try await clients.secret(reference, clients.shell.round(limit))
                } catch let failure {
                    error = failure
                }
                if error.kind != lastKind { Terminal.printError("\(error)") }
                lastKind = error.kind
                let pause = backoff.next(after: error, randomFraction: Double.random(in: 0..<1))
                guard ContinuousClock.now + pause < end else {
                    Terminal.printError(
                        "could not fetch the secret within \(timeout); nothing was written")
                    throw ExitCode(EX_TEMPFAIL)
                }
                try await Task.sleep(for: pause)
            }
        }
    }
}
