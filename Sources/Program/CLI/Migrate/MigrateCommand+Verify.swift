import AdminAPI
import ArgumentParser
import Core

extension MigrateCommand {
    struct Verify: AsyncParsableCommand {
        private struct Report: Encodable {
            let isDeep: Bool
            let buckets: [String]
            var versions: UInt64 = 0
            var comparedBytes: UInt64 = 0
            var localChanges: UInt64 = 0
            var differenceCount = 0
            var differences: [MigrationFinding] = []
            var omissions: [MigrationOmission] = []
        }

        static let configuration = CommandConfiguration(
            commandName: "verify",
            abstract: "Compare what is stored here with the source, and name each difference.",
            discussion: """
                Compares bucket settings, and each version's id, order, time, size, ETag, parts, \
                checksum, metadata, tags and lock. A second, plain listing and MinIO's own counts \
                show what the first listing lacks. What clients have changed here is counted, and \
                is not a difference. Exits with code 0 without differences, 2 with differences, \
                and 1 if the comparison could not run.

                After `finish`, name the source with --from. \(SourceOptions.keyHelp)
                """)

        @Flag(help: "Also read every byte from both sides.")
        var deep = false
        @Option(help: "A bucket to compare; repeatable. Default: all of the migration.")
        var bucket: [String] = []
        @OptionGroup var source: SourceOptions
        @OptionGroup var options: ReportOptions

        func run() async throws {
            let source = try source.source()
            var client = RetryingClient(client: try options.client())
            let scope = try await client.call(
                adminAPI.migrationChecks.verify.sending(
                    MigrationVerifyRequest(source: source, buckets: bucket)))
            var report = Report(isDeep: deep, buckets: scope.buckets)
            var findings = MigrationFindings(isJSON: options.json)
            var progress = ProgressLine()
            var hasEnded = false
            defer { Terminal.endProgress() }
            // A source that is down from the start fails the command at once.
            client.hasResponded = false
            for name in scope.buckets {
                var request = MigrationSliceRequest(source: source, bucket: name, deep: deep)
                var reportedKeys: Set<String> = []
                repeat {
                    progress.show("comparing \(name): \(compared(report)) so far")
                    let page = try await client.call(
                        adminAPI.migrationChecks.verifyBucket.sending(request))
                    report.versions += page.versions
                    report.comparedBytes += page.comparedBytes
                    report.localChanges += page.localChanges
                    findings.add(Self.newDifferences(of: page, &reportedKeys), page.omissions)
                    hasEnded = hasEnded || page.hasEnded
                    request.cursor = page.next
                } while request.cursor != nil
            }
            Terminal.endProgress()
            (report.differenceCount, report.differences) = (findings.count, findings.kept)
            report.omissions = findings.omissions
            if options.json {
                try Terminal.printJSON(report)
            } else {
                let lines = findings.omissionLines + summary(report, hasEnded: hasEnded)
                Terminal.print((findings.count > 0 ? "\n" : "") + lines.joined(separator: "\n"))
            }
            if findings.count > 0 { throw ExitCode(2) }
        }

        /// - Parameter reportedKeys: The keys that have been reported, up to a limit.
        private static func newDifferences(
            of page: MigrationVerifyPage, _ reportedKeys: inout Set<String>
        )
            -> [MigrationFinding]
        {
            guard page.isSecondListing == true else {
                if reportedKeys.count < MigrationFindings.keptMax {
                    reportedKeys.formUnion(page.differences.compactMap(\.key))
                }
                return page.differences
            }
            return page.differences.filter { !reportedKeys.contains($0.key ?? "") }
        }

        private func compared(_ report: Report) -> String {
            MigrationFindings.counted(report.versions, "version")
                + (deep ? " and \(BucketText.size(report.comparedBytes))" : "")
        }

        private func summary(_ report: Report, hasEnded: Bool) -> [String] {
            let count = report.differenceCount
            let buckets = MigrationFindings.counted(report.buckets.count, "bucket")
            let result =
                count == 0 ? "no differences" : MigrationFindings.counted(count, "difference")
            var lines = ["Compared \(compared(report)) in \(buckets): \(result)."]
            if report.localChanges > 0 {
                let changes = MigrationFindings.counted(report.localChanges, "change")
                lines.append(
                    "Not compared: \(changes) that clients made here, or that a repeated start "
                        + "has taken for theirs.")
            }
            guard count > 0 else { return lines }
            lines.append(
                hasEnded
                    ? "The migration has ended, so deletions and later edits here are differences too."
                    : "Changes at the source are differences until a pass copies them. See also "
                        + "`dstnode migrate failures`.")
            return lines
        }
    }
}
