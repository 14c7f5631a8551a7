import AdminAPI
import ArgumentParser
import BackupJobs
import Core

extension BackupCommand {
    struct Start: AsyncParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "start",
            abstract: "Have the gateway write a backup to its BACKUP_TARGET now.",
            discussion: """
                Unlike `create`, it needs no administrator. With --wait, it exits with code 1 if \
                the backup fails or lacks data, and with code 2 if --timeout passes first.
                """)
        private static let pause: Duration = .milliseconds(250)

        @Flag(
            inversion: .prefixedNo,
            help: "Whether to copy the chunks too. Default: the gateway's BACKUP_WITH_DATA.")
        var withData: Bool?
        @Flag(help: "Let a backup that is in progress finish first, and wait for the new one.")
        var wait: Bool = false
        @Option(help: "With --wait: how long to wait in all.")
        var timeout: DurationOption = "24h"
        @OptionGroup var options: ReportOptions

        func run() async throws {
            let client: SignedClient = try options.client()
            let deadline: ContinuousClock.Instant = .now + (try timeout.value(of: "--timeout"))
            let route = try adminAPI.backups.start.sending(BackupStart(withData: withData))
            var response: SignedClient.Response = try await client.send(route)
            while wait, response.status == 409 {
                try await Self.pause(until: deadline, "another backup is still in progress")
                response = try await client.send(route)
            }
            var record: BackupReport = try client.decode(response, of: route)
            warn(ofSecrets: record)
            if wait { record = try await Self.outcome(of: record.id, until: deadline, by: client) }
            try options.show(result: record) {
                wait
                    ? "backup \($0.id) is finished, \($0.data == nil ? "without" : "with") data"
                    : "backup \($0.id) started; `dstnode backup list` shows its state"
            }
        }

        private static func outcome(
            of id: String, until deadline: ContinuousClock.Instant, by client: SignedClient
        ) async throws -> BackupReport {
            while true {
                let backups: [BackupReport] = try await client.call(adminAPI.backups.list).backups
                guard let record = backups.first(where: { $0.id == id }) else {
                    throw CommandFailure("the record of backup \(id) was deleted")
                }
                if record.state == "running" {
                    try await pause(until: deadline, "backup \(id) is still in progress")
                    continue
                }
                guard record.state == "complete" else {
                    throw CommandFailure("backup \(id) failed: \(record.failure ?? record.state)")
                }
                if let problem = record.data?.omission(in: id) { throw CommandFailure(problem) }
                return record
            }
        }

        private static func pause(until deadline: ContinuousClock.Instant, _ state: String)
            async throws
        {
            guard .now < deadline else {
                Terminal.printError("\(state): see `dstnode backup list`")
                throw ExitCode(2)
            }
            try await Task.sleep(for: pause)
        }
    }
}
