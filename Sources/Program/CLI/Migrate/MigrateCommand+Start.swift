import AdminAPI
import ArgumentParser
import Core

extension MigrateCommand {
    struct Start: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "start",
            abstract: "Start copying buckets, with all their versions and settings.",
            discussion: """
                \(SourceOptions.keyHelp)

                Returns once clients can switch. Run it again to replace the source's URL or \
                key, change options or add buckets. After `cancel` or a restore, it takes the \
                migration up again, and keeps what clients have changed here.

                With --wait, exits with code 0 after a whole pass, \(MigrationWait.exitCodeHelp).

                With --dry-run, exits with code 1 if it would be refused or the data does not fit.
                """)

        @OptionGroup var source: SourceOptions
        @Option(help: "A bucket to copy; repeatable. At first all, including future ones.")
        var bucket: [String] = []
        @Option(help: "The account that gets the buckets. Default: the built-in one.")
        var account: String?
        @OptionGroup var limits: Limits
        @Option(
            help: "The time between passes. At first \(MigrationStart.defaultIntervalSeconds)s.")
        var interval: DurationOption?
        @Flag(inversion: .prefixedNo, help: "Require bytes to match their ETags, as at first.")
        var etagCheck: Bool?
        @Flag(help: "Wait until a pass has been through all buckets.")
        var wait = false
        @Flag(help: "Only report sizes, whether they fit, and what cannot be carried over.")
        var dryRun = false
        @OptionGroup var waiting: MigrationWait.Options
        @OptionGroup var options: ReportOptions

        func validate() throws {
            if dryRun, wait { throw ValidationError("--dry-run and --wait exclude each other") }
        }

        func run() async throws {
            let request = try request()
            if dryRun {
                var survey = MigrateDryRun(
                    client: try options.client(), request: request, isJSON: options.json)
                return try await survey.run()
            }
            try await options.post(
                adminAPI.migration.start.sending(request), until: wait ? [.open, .pass] : [.open],
                waiting)
        }

        private func request() throws -> MigrationStart {
            guard var request = try source.source() else {
                throw ValidationError("give the source's URL with --from")
            }
            request.buckets = bucket.isEmpty ? nil : Set(bucket).sorted()
            request.account = account
            request.checksETags = etagCheck
            request.bytesPerSecond = try limits.bytesPerSecond()
            request.concurrency = limits.concurrency
            if let time = try interval?.value(of: "--interval").components {
                let range = MigrationStart.intervalSecondsRange
                guard time.attoseconds == 0, range.contains(Int(time.seconds)) else {
                    throw ValidationError(
                        "--interval must be whole seconds, from \(range.lowerBound)s to "
                            + DurationText.format(.seconds(range.upperBound)))
                }
                request.intervalSeconds = Int(time.seconds)
            }
            return request
        }
    }

    /// A limit that is not given stays as it is.
    struct Limits: ParsableArguments {
        @Option(help: "Bytes that passes copy per second (50MiB), or unlimited, as at first.")
        var rate: String?
        @Option(help: "Objects copied at a time. At first \(MigrationStart.defaultConcurrency).")
        var concurrency: Int?

        func validate() throws {
            _ = try bytesPerSecond()
            let range = MigrationStart.concurrencyRange
            guard let concurrency, !range.contains(concurrency) else { return }
            throw ValidationError(
                "--concurrency must be from \(range.lowerBound) to \(range.upperBound)")
        }

        /// - Returns: 0 for no limit.
        func bytesPerSecond() throws -> UInt64? {
            try rate.map { try RateOption.parse($0, flag: "--rate") }
        }
    }
}
