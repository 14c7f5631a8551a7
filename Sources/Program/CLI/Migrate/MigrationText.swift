import AdminAPI
import Core
import Foundation

/// Formats a migration's status for the terminal. Keys and the source's messages cannot add lines
/// or escape sequences.
enum MigrationText {
    static func show(_ status: MigrationStatus, isJSON: Bool) throws {
        if isJSON { return try Terminal.printJSON(status) }
        Terminal.print(text(of: status))
    }

    static func text(of status: MigrationStatus) -> String {
        guard status.state != .none else { return "no migration; \(nextStep(of: status))" }
        let buckets = status.buckets ?? []
        var table = TextTable(["BUCKET", "VERSIONS", "SIZE", "COMPARED", "COPIED", "FAILED"])
        for bucket in buckets {
            table.append([
                bucket.name, bucket.total.map { "\($0.versions)" } ?? "-",
                bucket.total.map { BucketText.size($0.bytes) } ?? "-",
                bucket.total.map { percent(bucket.compared, of: $0) } ?? "-",
                text(of: bucket.copied), "\(bucket.failures)",
            ])
        }
        let omissions = buckets.flatMap { bucket in
            bucket.omissions.map { "\(bucket.name): \($0.subject): \($0.reason)" }
        }
        let problems = buckets.compactMap { one in one.problem.map { "\(one.name): \($0)" } }
        return [
            facts(of: status).map(\.printable).joined(separator: "\n"),
            buckets.isEmpty ? "" : table.text, section("not carried over", omissions),
            section("problems", status.problems + problems),
            "next: " + (takeoverStep(of: status) ?? nextStep(of: status)),
        ].filter { !$0.isEmpty }.joined(separator: "\n\n")
    }

    static func text(of list: MigrationFailureList, atMost limit: Int = .max) -> String {
        var lines = list.failures.prefix(limit).map { failure in
            let name = failure.key.map { "\(failure.bucket)/\($0)" } ?? "bucket \(failure.bucket)"
            let version = failure.version.flatMap { $0 == "null" ? nil : " (version \($0))" }
            return "\(name)\(version ?? ""): \(failure.reason)"
        }
        let rest = max(Int(clamping: list.count), list.failures.count) - lines.count
        if rest > 0 {
            let command = list.failures.count > limit ? "failures" : "verify"
            lines.append("and \(rest) more: see `dstnode migrate \(command)`")
        }
        return lines.isEmpty ? "no failures" : section("not copied", lines)
    }

    /// One line, with the most important part first.
    static func progress(of status: MigrationStatus) -> String {
        if let reason = status.waitingReason { return "waiting: \(reason)" }
        guard let pass = status.pass, status.state != .cancelling else {
            return status.state.rawValue
        }
        return line(of: pass, in: status)
    }

    private static func line(of pass: MigrationStatus.Pass, in status: MigrationStatus) -> String {
        var parts = [
            (status.total.map { percent(pass.compared, of: $0) } ?? text(of: pass.compared))
                + " compared"
        ]
        if pass.failures > 0 { parts.append("\(pass.failures) failed") }
        parts.append("\(text(of: pass.copied)) copied")
        if status.rate.bytes > 0 { parts.append(BucketText.size(status.rate.bytes) + "/s") }
        return "pass \(pass.number): " + parts.joined(separator: ", ")
    }

    private static func facts(of status: MigrationStatus) -> [String] {
        let isActive = status.state.isActive
        var state = status.state.rawValue
        if isActive, status.isPaused {
            state = status.state == .running ? "paused" : state + ", paused"
        }
        let rate = status.bytesPerSecondLimit.map { BucketText.size($0) + "/s" } ?? "unlimited"
        let interval = DurationText.format(.seconds(status.intervalSeconds))
        let lines: [String?] = [
            "migration from \(status.source ?? "an unknown source"): \(state)",
            status.waitingReason.map { "waiting: \($0)" },
            status.account.map { "account: \($0)" },
            status.startedMilliseconds.map { "started: \(time($0))" },
            status.endedMilliseconds.map { "ended: \(time($0))" },
            status.gateway.map { "gateway: \($0)" },
            isActive
                ? "rate \(rate), concurrency \(status.concurrency), interval \(interval)" : nil,
            "at the source: \(status.total.map { text(of: $0) } ?? "not counted yet")",
            "copied by all passes: \(text(of: status.copied))",
            status.lastPass.map {
                "pass \($0.number) ended: \($0.changes) changed, \($0.failures) failed"
            },
            status.pass.map { line(of: $0, in: status) },
            status.completeAsOfMilliseconds.map { "complete as of: \(time($0))" },
            status.failures > 0 ? "failures: \(status.failures)" : nil,
        ]
        return lines.compactMap(\.self)
    }

    private static func takeoverStep(of status: MigrationStatus) -> String? {
        guard status.isTakeover else { return nil }
        return switch status.state {
        case .cancelled:
            "the buckets here may be incomplete: go back to MinIO, or restart the node to continue"
        case .finished where status.failures == 0:
            "create a backup. `dstnode migrate reclaim --dry-run` shows if MinIO's files are left"
        case .none, .finished, .cancelling: nil
        case _ where status.isPaused: "continue with `dstnode migrate resume`"
        case _ where status.waitingReason != nil: nil
        case _ where status.failures > 0:
            "fix what `dstnode migrate failures` lists, and run `dstnode migrate finish`. With "
                + "--accept-failures it ends without those"
        default: "the take-over finishes by itself; follow it with `dstnode migrate status --wait`"
        }
    }

    private static func nextStep(of status: MigrationStatus) -> String {
        switch status.state {
        case .none:
            "`dstnode migrate start --from URL --dry-run` shows what one would copy"
        case .cancelled:
            "keep the source: the buckets here may be incomplete, and their imported lifecycle "
                + "rules are disabled. `dstnode migrate start` takes the migration up again"
        case .finished where status.failures > 0:
            "keep the source until you have saved what `dstnode migrate failures` lists, and run "
                + "`dstnode backup create --with-data --to LOCATION`"
        case .finished:
            "the source is no longer read; run `dstnode backup create --with-data --to LOCATION` "
                + "before you retire it"
        case .cancelling:
            "wait with `dstnode migrate status --wait`"
        case _ where status.isPaused:
            "continue with `dstnode migrate resume`. Keep the source running: gateways read from it"
        case _ where status.waitingReason != nil:
            "fix the cause of the wait; the migration then continues by itself"
        case .starting:
            "do not switch clients yet; wait with `dstnode migrate status --wait`"
        case .finishing:
            "keep the source running, and wait with `dstnode migrate status --wait`"
        case .running where !status.closedBuckets.isEmpty:
            "do not switch the clients of these buckets yet: "
                + status.closedBuckets.map(\.name.printable).joined(separator: ", ")
        case .running where status.buckets?.contains { $0.problem != nil } == true:
            "fix the problems, and the next pass retries those buckets. `dstnode migrate start` "
                + "with the same URL replaces the source's key"
        case .running where status.failures > 0:
            "fix what `dstnode migrate failures` lists, and the next pass retries it. "
                + "`dstnode migrate finish --accept-failures` ends without it"
        case .running where status.lastPass?.isAfterRequest != true:
            "clients can switch now or later; follow the copy with `dstnode migrate status --wait`"
        case .running:
            "switch the clients, then run `dstnode migrate verify` and `dstnode migrate finish`"
        }
    }

    /// The mean of the shares of versions and of bytes, since either can dominate the time.
    private static func percent(_ done: MigrationStatus.Size, of total: MigrationStatus.Size)
        -> String
    {
        let versions = total.versions == 0 ? 1 : Double(done.versions) / Double(total.versions)
        let bytes = total.bytes == 0 ? versions : Double(done.bytes) / Double(total.bytes)
        return "\(Int((min(1, versions) + min(1, bytes)) * 50))%"
    }

    static func text(of size: MigrationStatus.Size) -> String {
        let noun = size.versions == 1 ? "version" : "versions"
        return "\(size.versions) \(noun) (\(BucketText.size(size.bytes)))"
    }

    private static func time(_ milliseconds: Int64) -> String {
        Date(timeIntervalSince1970: Double(milliseconds / 1000)).formatted(.iso8601)
    }

    private static func section(_ title: String, _ lines: [String]) -> String {
        lines.isEmpty ? "" : ([title + ":"] + lines.map(\.printable)).joined(separator: "\n  ")
    }
}
