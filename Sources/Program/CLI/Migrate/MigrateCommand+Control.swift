import AdminAPI
import ArgumentParser

extension MigrateCommand {
    struct Status: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "status",
            abstract: "Show the progress of the running or last migration, and the next step.",
            discussion: """
                Exits with code 0 in any state. With --wait, exits with code 0 on success, \
                \(MigrationWait.exitCodeHelp).
                """)

        @Flag(help: "Wait for the first pass after `start`, a take-over, a `finish` or a `cancel`.")
        var wait = false
        @OptionGroup var waiting: MigrationWait.Options
        @OptionGroup var options: ReportOptions

        func run() async throws {
            let client = try options.client()
            let status = try await client.call(adminAPI.migration.show)
            guard wait else { return try MigrationText.show(status, isJSON: options.json) }
            let goal: MigrationGoal =
                switch status.state {
                case .finishing: .finished(acceptsFailures: false)
                case .cancelling: .cancelled
                default: status.isTakeover ? .finished(acceptsFailures: false) : .pass
                }
            try await MigrationWait(
                from: status, client: client, options: waiting, isJSON: options.json
            ).run(until: [goal])
        }
    }

    struct Failures: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "failures",
            abstract: "List the versions and buckets that could not be copied, with the reasons.",
            discussion: "Each pass retries them. Exits with code 0 even if there are some.")

        @OptionGroup var options: ReportOptions

        func run() async throws {
            let list = try await options.client().call(adminAPI.migration.failures)
            if options.json { return try Terminal.printJSON(list) }
            Terminal.print(MigrationText.text(of: list))
        }
    }

    struct Pause: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "pause",
            abstract: "Pause copying. Gateways still read from the source for clients.")

        @OptionGroup var options: ReportOptions

        func run() async throws { try await options.post(adminAPI.migration.pause) }
    }

    struct Resume: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "resume",
            abstract: "Resume copying, or change the limits of a running migration.")

        @OptionGroup var limits: Limits
        @OptionGroup var options: ReportOptions

        func run() async throws {
            try await options.post(
                adminAPI.migration.resume.sending(
                    MigrationResume(
                        bytesPerSecond: limits.bytesPerSecond(), concurrency: limits.concurrency)))
        }
    }

    struct Finish: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "finish",
            abstract: "Copy the last changes and stop using the source. This cannot be undone.",
            discussion: """
                Stop all writes to the source first. If the last pass copies everything, lifecycle \
                rules start and the source's key is erased. Otherwise the migration continues.

                Exits with code 0 once it is finished, \(MigrationWait.exitCodeHelp).
                """)

        @Flag(help: "Finish without the versions and buckets that cannot be copied.")
        var acceptFailures = false
        @Flag(help: "Finish although MinIO may hide keys behind objects that have a folder's name.")
        var acceptHiddenKeys = false
        @OptionGroup var waiting: MigrationWait.Options
        @OptionGroup var options: ReportOptions

        func run() async throws {
            let request = MigrationFinish(
                acceptFailures: acceptFailures, acceptHiddenKeys: acceptHiddenKeys)
            try await options.post(
                adminAPI.migration.finish.sending(request),
                until: [.finished(acceptsFailures: acceptFailures)], waiting)
        }
    }

    struct Cancel: AsyncParsableCommand {
        private static let consequence = """
            Copied objects and clients' writes stay. Objects that are not yet copied can no longer \
            be read here, and imported lifecycle rules are disabled. `dstnode migrate start` from \
            the same source takes the migration up again, as a restart of the node does for the \
            take-over of a MinIO volume.
            """
        static let configuration = CommandConfiguration(
            commandName: "cancel",
            abstract: "End the migration without a last pass.",
            discussion: consequence)

        @Flag(help: "Do not ask for confirmation.")
        var yes = false
        @OptionGroup var waiting: MigrationWait.Options
        @OptionGroup var options: ReportOptions

        func run() async throws {
            if !yes {
                Terminal.printError(Self.consequence)
                try Terminal.confirm("end the migration")
            }
            try await options.post(adminAPI.migration.cancel, until: [.cancelled], waiting)
        }
    }
}

extension ReportOptions {
    func post(_ route: AdminRoute<NoBody, MigrationStatus>) async throws {
        let status = try await connection.client().call(route)
        try MigrationText.show(status, isJSON: json)
    }

    func post(
        _ route: AdminRoute<NoBody, MigrationStatus>, until goals: [MigrationGoal],
        _ waiting: MigrationWait.Options
    ) async throws {
        let client = try connection.client()
        let status = try await client.call(route)
        try await MigrationWait(from: status, client: client, options: waiting, isJSON: json)
            .run(until: goals)
    }
}
