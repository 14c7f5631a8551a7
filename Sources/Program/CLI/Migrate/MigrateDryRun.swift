import AdminAPI
import ArgumentParser
import Core

/// `dstnode migrate start --dry-run`.
struct MigrateDryRun {
    private struct Report: Encodable {
        var buckets: [String: MigrationInventory] = [:]
        var total = MigrationInventory()
        /// Both `nil` if no bucket could be read.
        var space: MigrationSpace?
        var fits: Bool?
        var refusals: [String] = []
        var omissions: [MigrationOmission] = []
        var notCopyableCount = 0
        var findingCount = 0
        var findings: [MigrationFinding] = []
    }

    private let request: MigrationStart
    private let isJSON: Bool
    private var client: RetryingClient
    private var findings: MigrationFindings
    private var progress = ProgressLine()
    private var report = Report()
    private var demand = MigrationDemand()
    private var quotaShortages: [String] = []

    init(client: SignedClient, request: MigrationStart, isJSON: Bool) {
        self.request = request
        self.isJSON = isJSON
        self.client = RetryingClient(client: client)
        findings = MigrationFindings(isJSON: isJSON)
    }

    mutating func run() async throws {
        defer { Terminal.endProgress() }
        let scope = try await client.call(adminAPI.migrationChecks.survey.sending(request))
        report.refusals = scope.refusals
        for name in scope.buckets { try await survey(name) }
        if !report.buckets.isEmpty || report.refusals.isEmpty {
            let largest = report.buckets.sorted { $0.key < $1.key }.map {
                MigrationSpaceRequest.Bucket(name: $0, versions: $1.versions + $1.deleteMarkers)
            }.max { $0.versions < $1.versions }
            var space = try await client.call(
                adminAPI.migrationChecks.surveySpace.sending(
                    MigrationSpaceRequest(
                        account: request.account, demand: demand, largestBucket: largest)))
            space.shortages += quotaShortages
            (report.space, report.fits) = (space, space.shortages.isEmpty)
        }
        (report.findingCount, report.findings) = (findings.count, findings.kept)
        report.omissions = findings.omissions
        Terminal.endProgress()
        if isJSON {
            try Terminal.printJSON(report)
        } else {
            Terminal.print(lines.joined(separator: "\n"))
        }
        let blockers =
            report.refusals.map { "`start` would be refused: \($0)" }
            + (report.space?.shortages ?? []).map { "The data does not fit. \($0)" }
        let warnings: [String] = (report.space?.warnings ?? []).map { "warning: \($0)" }
        for line in warnings + blockers { Terminal.printError(line.printable) }
        if !blockers.isEmpty { throw ExitCode.failure }
    }

    private mutating func survey(_ name: String) async throws {
        var slice = MigrationSliceRequest(source: request, bucket: name)
        var page = MigrationSurveyPage()
        var needed = MigrationDemand()
        repeat {
            progress.show(
                "reading \(name): \(report.total.versions) versions and "
                    + "\(BucketText.size(report.total.bytes)) so far")
            page = try await client.call(adminAPI.migrationChecks.surveyBucket.sending(slice))
            if let refusal = page.refusal {
                // The checks of `start` have usually named this cause already.
                if report.refusals.isEmpty || slice.cursor != nil {
                    report.refusals.append(refusal)
                }
                break
            }
            report.buckets[name, default: MigrationInventory()].add(page.inventory)
            report.total.add(page.inventory)
            report.notCopyableCount += page.findings.count { $0.kind == .notCopyable }
            needed.add(page.demand)
            findings.add(page.findings, page.omissions)
            slice.cursor = page.next
        } while slice.cursor != nil
        demand.add(needed)
        let quotas = [
            ("bytes", needed.bytes, page.quotaLeft?.bytes),
            ("objects", needed.objects, page.quotaLeft?.objects),
        ]
        for case (let unit, let amount, let left?) in quotas where amount > left {
            quotaShortages.append(
                "The quota of bucket \(name) is too low: \(amount) \(unit) needed, \(left) free. "
                    + "Raise it with `dstnode bucket quota`.")
        }
    }

    private var lines: [String] {
        let end = "Dry run: nothing was changed."
        guard let space = report.space else { return [end] }
        var table = TextTable(["BUCKET", "OBJECTS", "VERSIONS", "DELETE MARKERS", "SIZE"])
        for (name, row) in report.buckets.sorted(by: { $0.key < $1.key }) + [
            ("(total)", report.total)
        ] {
            let counts = [row.objects, row.versions, row.deleteMarkers].map { "\($0)" }
            table.append([name] + counts + [BucketText.size(row.bytes)])
        }
        var lines = (findings.count > 0 ? [""] : []) + [table.text, "", Self.table(of: space), ""]
        lines += findings.omissionLines
        if report.notCopyableCount > 0 {
            lines.append(
                "\(MigrationFindings.counted(report.notCopyableCount, "version")) cannot be copied "
                    + "(listed above), which keeps the migration from reporting success.")
        }
        return lines + [(space.shortages.isEmpty ? "The data fits. " : "") + end]
    }

    private static func table(of space: MigrationSpace) -> String {
        let copies = space.replicationFactor == 1 ? "1 copy" : "\(space.replicationFactor) copies"
        let profiles = space.erasureProfiles.map { "erasure coding \($0)" }
        let layout = profiles + [profiles.isEmpty ? copies : "otherwise \(copies)"]
        let rows = [
            ("storage nodes (\(layout.joined(separator: ", ")))", space.storage),
            ("each coordinator", space.coordinator), ("account quota", space.accountQuota),
        ]
        var table = TextTable(["SPACE", "NEEDED", "FREE"])
        for case (let name, let budget?) in rows {
            table.append([
                name, BucketText.size(budget.neededBytes), BucketText.size(budget.freeBytes),
            ])
        }
        return table.text
    }
}
