import Foundation

package struct HoldRoutes: Sendable {
    package let show = AdminRoute<NoBody, HoldStatus>(
        "GET /hold", .getStatus, "Show the hold", .duringOutage)
    package let set = AdminRoute<NewHold, HoldStatus>(
        "POST /hold", .setHold, "Set the hold", .optionalBody)
    package let release = AdminRoute<NoBody, ReleasedHold>(
        "DELETE /hold", .releaseHold, "Release the hold")
    package let acceptRollback = AdminRoute<NoBody, HoldStatus>(
        "POST /hold/accept-rollback", .administer, "Accept an older catalogue", .duringOutage)
}

/// The hold: while it is set, background work deletes nothing.
package struct HoldReport: Codable, Sendable, Equatable {
    /// `operator`, `rollback`, `restore` or `recover`.
    package var cause: String
    package var reason: String
    package var setMilliseconds: Int64

    package init(cause: String, reason: String, setMilliseconds: Int64) {
        self.cause = cause
        self.reason = reason
        self.setMilliseconds = setMilliseconds
    }

    /// What happened, what is paused and what to do next, a line each.
    package var explanation: [StatusProblem] {
        let time = Date(timeIntervalSince1970: Double(setMilliseconds / 1000)).formatted(.iso8601)
        let detail = reason.isEmpty ? "" : " (\(reason))"
        return [
            StatusProblem(
                .hold, "the cluster is on hold since \(time): \(event)\(detail)",
                values: ["cause": cause])
        ] + consequences.map { StatusProblem(.holdDetail, $0) } + [.next(step, kind: .holdDetail)]
    }

    private var event: String {
        switch cause {
        case "operator": "an operator set the hold"
        case "rollback": "the catalogue was rolled back to an older copy"
        case "restore": "the catalogue was restored from a backup"
        case "recover": "the catalogue was recovered from one surviving coordinator"
        default: "cause \(cause)"
        }
    }

    private var consequences: [String] {
        let paused =
            "requests are served, but garbage collection, the sweep and the expiry of stale "
            + "uploads are paused, so disks fill up"
        switch cause {
        case "rollback", "restore":
            let source = cause == "restore" ? "backup" : "copy"
            return [
                paused,
                "writes since that \(source) are missing, objects deleted since may be listed but "
                    + "unreadable, and keys and tokens revoked since are valid again",
                "storage nodes that were replaced since are listed as down; once their disks are "
                    + "gone, remove them with `dstnode node remove --force`",
            ]
        case "recover":
            return [
                paused,
                "changes that had not reached that coordinator are undone: the last writes, "
                    + "deletions and revocations of keys and tokens",
            ]
        default: return [paused]
        }
    }

    private var step: String {
        guard ["rollback", "restore", "recover"].contains(cause) else {
            return "run `dstnode hold release` when deletion may resume"
        }
        return "run `dstnode salvage` to get back newer objects whose chunks remain, check "
            + "`dstnode key list` and `dstnode token list`, then run `dstnode hold release`"
    }
}

package struct HoldStatus: Codable, Sendable, Equatable {
    /// `nil`: no hold is set.
    package var hold: HoldReport?
    /// Not `nil`: the catalogue is older than nodes have seen, and requests are refused. Says why,
    /// and what to do.
    package var unresolvedRollback: String?
    /// `true`: no leader responds, and `hold` is the last that was known.
    package var isStale: Bool?

    package init(hold: HoldReport?, unresolvedRollback: String? = nil) {
        self.hold = hold
        self.unresolvedRollback = unresolvedRollback
    }
}

package struct NewHold: Codable, Sendable, Equatable {
    /// Shown in the status report.
    package var reason: String?

    package init(reason: String?) { self.reason = reason }
}

package struct ReleasedHold: Codable, Sendable, Equatable {
    /// `nil`: none was set, and only the sweep brake was lifted.
    package var released: HoldReport?

    package init(released: HoldReport?) { self.released = released }
}
