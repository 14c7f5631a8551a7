import AdminAPI
import AdminServer
import Core

/// Formats targets and their queues for the terminal.
enum TargetText {
    static func definition(_ target: TargetReport) -> String {
        var lines = ["ARN: \(target.arn)", "type: \(target.type.rawValue)", "URL: \(target.url)"]
        lines += target.options.map { "option \($0): \($1)" }.sorted()
        if target.secretNames != [] {
            let names = target.secretNames?.joined(separator: ", ")
            lines.append("secrets: \(names ?? "encrypted under another CLUSTER_SECRET")")
        }
        if target.hasPrivateCA { lines.append("CA: private") }
        lines.append("accounts: \(accounts(of: target))")
        if target.bytesPerSecond > 0 {
            lines.append("bandwidth: \(BucketText.size(target.bytesPerSecond))/s")
        }
        lines.append("queue limit: \(BucketText.size(target.queueLimitBytes)) in each range")
        if let status = target.status { lines += details(of: status) }
        if let secret = target.signingSecret {
            lines.append("signing secret, shown only once: \(secret)")
        }
        return lines.map(\.printable).joined(separator: "\n")
    }

    static func list(_ list: TargetList) -> String {
        if list.targets.isEmpty { return "no targets; add one with `dstnode target add`" }
        var table = TextTable(["NAME", "TYPE", "STATE", "BACKLOG", "ACCOUNTS", "ARN"])
        for target in list.targets {
            table.append([
                target.name, target.type.rawValue, target.status?.state.rawValue ?? "-",
                target.status.map { "\($0.counts.backlog)" } ?? "-", accounts(of: target),
                target.arn,
            ])
        }
        return table.text
    }

    /// A line of `dstnode status`.
    static func summary(of target: TargetStatus) -> String {
        let state = "\(target.kind.rawValue) target \(target.name): \(target.state.rawValue)"
        return (target.state == .unused ? state : "\(state), \(summary(of: target.counts))")
            .printable
    }

    static func summary(of counts: DeliveryCounts) -> String {
        let rare = [
            ("failed", counts.failed), ("gap", counts.gap),
            ("scans", UInt64(clamping: counts.scans)),
        ]
        return "backlog \(counts.backlog), lag \(lag(counts))"
            + rare.filter { $1 > 0 }.map { ", \($0) \($1)" }.joined()
    }

    static func scanProgress(of queue: QueueStatus) -> String {
        let done: UInt64 = queue.scannedVersions ?? 0
        guard let all = queue.bucketVersions, done <= all else { return "\(done) examined" }
        return "\(done) examined of \(all)"
            + TimeLeft.text(
                for: Double(all - done), after: Double(done),
                inMilliseconds: Double(queue.scanMilliseconds ?? 0))
    }

    static func status(_ status: DeliveryStatus, of kind: DeliveryKind) -> String {
        let own = kind == .notification ? ["GAP"] : ["GAP", "TO SEND", "SCAN"]
        var table = TextTable(["BUCKET", "TARGET", "BACKLOG", "LAG", "DELIVERED", "FAILED"] + own)
        for queue in status.queues {
            let counts = queue.counts
            let scan = queue.scan.map { "\($0.rawValue), \(scanProgress(of: queue))" }
            let shared = [
                queue.bucket + (queue.isBucketDeleted ? " (deleted)" : ""),
                place(queue.target, queue.destination), "\(counts.backlog)", lag(counts),
                "\(counts.delivered)", "\(counts.failed)", "\(counts.gap)",
            ]
            let replicated = [BucketText.size(counts.backlogBytes), scan ?? "-"]
            table.append(shared + (kind == .notification ? [] : replicated))
        }
        let sections = [
            status.targets.flatMap(details),
            [status.queues.isEmpty ? "no \(kind.rawValue) is configured" : table.text],
            status.problems.isEmpty
                ? [] : ["problems:"] + status.problems.map { "  \($0.printable)" },
        ]
        return sections.filter { !$0.isEmpty }.map { $0.joined(separator: "\n") }
            .joined(separator: "\n\n")
    }

    static func failures(_ list: DeliveryFailureList) -> String {
        if list.failures.isEmpty, list.unlisted == 0 { return "no failures" }
        var table = TextTable(["OBJECT", "VERSION", "CHANGE", "TARGET", "REASON"])
        for failure in list.failures {
            table.append([
                "\(failure.bucket)/\(failure.key)", failure.versionId ?? "-", failure.change,
                place(failure.target, failure.destination), failure.reason,
            ])
        }
        return table.text + (list.unlisted > 0 ? "\n\(list.unlisted) more are not listed" : "")
    }

    private static func details(of target: TargetStatus) -> [String] {
        let queue =
            "  queue: \(BucketText.size(target.queueBytes)) of "
            + BucketText.size(target.queueLimitBytes)
        return [
            summary(of: target), target.queueBytes > 0 ? queue : nil,
            target.gateway.map { "  gateway: \($0)" }, target.failure.map { "  failure: \($0)" },
        ].compactMap { $0?.printable }
    }

    private static func lag(_ counts: DeliveryCounts) -> String {
        DurationText.rounded(seconds: counts.lagMilliseconds / 1000)
    }

    private static func place(_ target: String, _ destination: String?) -> String {
        target + (destination.map { ":\($0)" } ?? "")
    }

    private static func accounts(of target: TargetReport) -> String {
        target.accounts.contains("*")
            ? "*" : ([UserName.builtIn] + target.accounts).joined(separator: ",")
    }
}
