import AdminAPI
import Foundation
import S3

/// The action that each admin route needs. Pure.
///
/// A route that is not listed needs an administrator. List one only if it cannot yield a secret, a
/// working key, a node's identity, or access to objects.
package enum AdminRights {
    /// `*` stands for one segment.
    static let routes: KeyValuePairs<AdminAction, [String]> = [
        .getStatus: [
            "GET /status", "GET /traffic", "GET /hold", "GET /upgrade", "GET /repair", "GET /fsck",
            "GET /scrub", "GET /scrub/*", "GET /erasure", "GET /migration",
            "GET /notifications/status", "GET /notifications/*/status", "GET /replication/status",
            "GET /replication/*/status", "GET /replication/confirm", "GET /replication/*/confirm",
        ],
        .getSettings: ["GET /settings"],
        .getEncryption: ["GET /encryption"],
        .getAccountLimits: ["GET /users/*/limits"],
        .listIdentities: ["GET /users", "GET /keys", "GET /keys/*/policy"],
        .listBuckets: ["GET /buckets", "GET /buckets/*"],
        .listBackups: ["GET /backups", "POST /backups/authenticate"],
        .listJoinTokens: ["GET /tokens"],
        .explainPolicy: ["POST /policy/explain"],
        .runFsck: ["POST /fsck", "POST /fsck/deep", "POST /fsck/damaged"],
        .startScrub: ["POST /scrub", "POST /scrub/*"],
        .startBackup: ["POST /backups/start", "POST /backups/*/finish"],
        .drainNode: ["POST /nodes/*/drain", "POST /nodes/*/undrain"],
        .removeNode: ["POST /nodes/*/remove"],
        .setHold: ["POST /hold"],
        .releaseHold: ["DELETE /hold"],
        .finalizeUpgrade: ["POST /upgrade/finalize"],
        .setRedundancy: ["POST /settings", "POST /erasure"],
        .controlConversion: ["POST /erasure/pause", "POST /erasure/resume", "POST /erasure/rate"],
        .controlDelivery: [
            "POST /targets/*/test", "POST /targets/*/pause", "POST /targets/*/resume",
            "POST /notifications/retry", "POST /notifications/*/retry", "POST /replication/retry",
            "POST /replication/*/retry",
        ],
        .setBucketQuota: ["PUT /buckets/*/quota"],
        .setAccountLimits: ["PUT /users/*/limits"],
        .revokeJoinToken: ["DELETE /tokens/*"],
        .deleteBackup: ["DELETE /backups/*"],
        .disableAccess: ["POST /keys/*/disable", "POST /users/*/disable"],
    ]

    /// - Parameter body: `nil` before it is read. It can only raise the result to `administer`.
    package static func action(for head: S3RequestHead, body: [UInt8]?) -> AdminAction {
        // `?force` skips the checks that protect data. Routes split a path by characters, which
        // agrees with the table only for ASCII.
        guard head.method == "GET" || head.query != "force",
            head.path.utf8.allSatisfy({ $0 < 0x80 }), head.path.hasPrefix(AdminPaths.root + "/")
        else { return .administer }
        let request = "\(head.method) \(head.path.dropFirst(AdminPaths.root.count))"
            .split(separator: "/", omittingEmptySubsequences: false)
        func matches(_ route: String) -> Bool {
            route.split(separator: "/").elementsEqual(request) {
                $0 == "*" ? !$1.isEmpty : $0 == $1
            }
        }
        for (action, list) in routes {
            guard let route = list.first(where: matches) else { continue }
            return body.map { covers(route, Data($0)) } == false ? .administer : action
        }
        return .administer
    }

    private static func covers(_ route: String, _ body: Data) -> Bool {
        switch route {
        case "POST /settings":
            // The other settings decide who can access objects.
            let name = (try? JSONDecoder().decode(SettingChange.self, from: body))?.canonicalName
            return name == "REPAIR_DELAY" || name == "REPLICATION_FACTOR"
        case "POST /backups/*/finish":
            // A backup may be cancelled, but not declared complete.
            let outcome = try? JSONDecoder().decode(BackupOutcome.self, from: body)
            return outcome.map { $0.bytes == nil } ?? false
        default: return true
        }
    }

    /// Decides `administer` by the first action that the caller lacks.
    package static func decide(
        _ action: AdminAction, by authorizer: Authorizer
    ) -> (action: AdminAction, decision: AccessDecision) {
        let decision = authorizer.decide(action)
        guard action == .administer, decision.isAllowed else { return (action, decision) }
        let all = AdminAction.allCases.map { (action: $0, decision: authorizer.decide($0)) }
        return all.first { !$0.decision.isAllowed } ?? (action, decision)
    }
}
