import AdminAPI
import Core
import S3

/// Formats the undo history and its changes for the terminal.
enum UndoText {
    private static let changesShown: Int = 10

    /// The key comes last, so that the columns of separate pages line up.
    static func table(of objects: [RemovedObject], withHeader: Bool) -> String {
        func line(_ time: String, _ how: String, _ size: String, _ now: String, _ key: String)
            -> String
        {
            [(time, 24), (how, 17), (size, 9), (now, 7)].map { text, width in
                text + String(repeating: " ", count: max(0, width - text.count) + 2)
            }.joined() + key
        }
        let rows: [String] = objects.map {
            line(
                time($0.removedMilliseconds), how($0.cause), BucketText.size($0.size),
                $0.isMissing ? "missing" : "present",
                $0.key.printable + ($0.isLost ? "  (fsck has not found its bytes)" : ""))
        }
        return ((withHeader ? [line("REMOVED", "HOW", "SIZE", "KEY IS", "KEY")] : []) + rows)
            .joined(separator: "\n")
    }

    static func table(of buckets: [UndoBucket]) -> String {
        guard !buckets.isEmpty else { return "no bucket has removed objects in its history" }
        var table = TextTable([
            "BUCKET", "ID", "OWNER", "KEPT", "BYTES", "WINDOW", "COMPLETE SINCE", "DELETED",
        ])
        for bucket in buckets {
            table.append([
                bucket.name, bucket.id, bucket.owner, "\(bucket.versions)",
                BucketText.size(bucket.bytes), UndoWindow.format(bucket.windowMilliseconds),
                bucket.completeSinceMilliseconds.map(time) ?? "-",
                bucket.deletedMilliseconds.map(time) ?? "-",
            ])
        }
        return table.text
    }

    static func summary(of bucket: UndoBucket) -> String {
        let deleted: String = bucket.deletedMilliseconds.map { ", deleted at \(time($0))" } ?? ""
        return "bucket \(bucket.name)\(deleted): "
            + history(
                bucket.versions, bucket.bytes, window: bucket.windowMilliseconds,
                since: bucket.completeSinceMilliseconds)
    }

    static func summary(of undo: UndoStatus) -> String {
        history(
            undo.versions, undo.bytes, window: undo.windowMilliseconds,
            since: undo.completeSinceMilliseconds)
    }

    private static func history(_ versions: UInt64, _ bytes: UInt64, window: Int64, since: Int64?)
        -> String
    {
        "window \(UndoWindow.format(window)), \(count(versions, "removed version")) kept "
            + "(\(BucketText.size(bytes)))" + (since.map { ", complete since \(time($0))" } ?? "")
    }

    static func plan(_ plan: UndoPage, verb: String, prefix: String?, to: String?) -> String {
        let path: String = plan.bucket.name + (prefix.map { "/\($0.printable)" } ?? "")
        let when: String =
            plan.time.map { verb == "rewind" ? " to \($0)" : ", removed since \($0)" } ?? ""
        var lines: [String] = [
            "plan: \(verb) \(path)\(when)\(to.map { ", into bucket \($0.printable)" } ?? "")"
        ]
        lines += plan.changes.prefix(changesShown).map { "  \($0.action) \($0.key.printable)" }
        if plan.changeCount > changesShown {
            lines.append("  and \(plan.changeCount - UInt64(changesShown)) more")
        }
        lines.append(
            totals(plan, "to restore", "to replace", "to delete", "to purge")
                ?? "no objects to change")
        return (lines + problems(plan) + plan.notes.map(\.printable)).joined(separator: "\n")
    }

    static func result(_ total: UndoPage, of plan: UndoPage) -> String {
        var line: String =
            totals(total, "restored", "replaced", "deleted", "purged") ?? "no objects changed"
        if total.failed == 0, total.changeCount < plan.changeCount {
            line +=
                "\nThe plan had \(plan.changeCount - total.changeCount) more, which no longer need "
                + "a change. Changes just before a restart of the cluster are not counted."
        }
        return (["\(total.failed == 0 ? "done" : "not finished"): \(line)"] + problems(total))
            .joined(separator: "\n")
    }

    private static func totals(_ page: UndoPage, _ words: String...) -> String? {
        let parts: [String] = zip([page.restored, page.replaced, page.deleted, page.purged], words)
            .filter { $0.0 > 0 }.map { "\(count($0, "object")) \($1)" }
        guard !parts.isEmpty else { return nil }
        let copied: String =
            page.copiedBytes > 0 ? ", \(BucketText.size(page.copiedBytes)) of it copied" : ""
        return parts.joined(separator: ", ") + " (\(BucketText.size(page.bytes))\(copied))"
    }

    private static func problems(_ page: UndoPage) -> [String] {
        var lines: [String] = []
        if page.undecided > 0 {
            lines.append(
                "\(count(page.undecided, "object")) left unchanged, because the history does not "
                    + "reach back far enough")
        }
        if page.failed > 0 { lines.append("\(count(page.failed, "key")) cannot be changed:") }
        return lines + page.failures.map { "  \($0.key.printable): \($0.reason.printable)" }
    }

    private static func how(_ cause: RemovedObject.Cause) -> String {
        switch cause {
        case .deleted, .overwritten, .expired, .rewound: cause.rawValue
        case .versionDeleted: "version deleted"
        case .replicated: "deleted by a peer"
        case .metadataReplaced: "metadata replaced"
        case .deleteMarker: "delete marker"
        }
    }

    private static func count(_ number: UInt64, _ noun: String) -> String {
        "\(number) \(noun)\(number == 1 ? "" : "s")"
    }

    private static func time(_ milliseconds: Int64) -> String {
        ISODate.formatPrecise(WallTime(milliseconds: milliseconds))
    }
}
