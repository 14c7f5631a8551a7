import ClusterClient
import Audit
import Access
import AdminServer
import ClusterView
import Core
import OIDC
import Synchronization

/// Puts the reasons why this gateway refuses requests into its heartbeats, so that `dstnode status`
/// shows them through any gateway.
final class RefusalReporter: Sendable {
    /// A gateway that starts, or finds a new leader, serves within this time.
    private static let startMilliseconds: UInt64 = 5_000

    private let follower: ClusterFollower
    private let keyCheck: EncryptionKeyCheck
    private let keys: AccessKeys
    private let access: AccessStore
    private let audit: AuditLog?
    private let provisioning: StartupProvisioning
    private let identityProviders: IdentityProviders
    private let history = Mutex(RefusalHistory())
    /// The first accepted heartbeat since ``blocker`` was last `nil`.
    private let blockedSince = Mutex<MonotonicTime?>(nil)

    init(
        follower: ClusterFollower, keyCheck: EncryptionKeyCheck, keys: AccessKeys,
        access: AccessStore, audit: AuditLog?, provisioning: StartupProvisioning,
        identityProviders: IdentityProviders
    ) {
        self.follower = follower
        self.keyCheck = keyCheck
        self.keys = keys
        self.access = access
        self.audit = audit
        self.identityProviders = identityProviders
        self.provisioning = provisioning
    }

    /// Read under the locks, so that recorded times never go back.
    private var now: MonotonicTime { follower.clocks.monotonic }

    func record(_ cause: RefusalCause, reason: String) {
        history.withLock { $0.record(cause, reason: reason, at: now) }
    }

    func heartbeatWasAccepted() {
        let isBlocked = blocker != nil
        blockedSince.withLock { $0 = isBlocked ? $0 ?? now : nil }
    }

    func describe(in report: inout Heartbeats.Report) {
        let state = follower.state
        let hasOutage =
            !follower.isFresh
            || state.nodes.values.contains {
                $0.role != .gateway && $0.isMember && state.liveness[$0.id]?.state != .up
            }
        let recent = history.withLock { history in
            if hasOutage { history.endSeries(of: .peers) }
            return history.report(at: now)
        }
        if let blocker, let since = blockedSince.withLock({ $0 }),
            now.milliseconds - since.milliseconds >= Self.startMilliseconds
        {
            report.problems.append(blocker)
        }
        report.problems += [audit?.problem, keys.problem, provisioning.problem].compactMap { $0 }
        report.problems += recent.problems + access.unreadableDocuments.problems(in: state)
        report.problems += identityProviders.problems
        report.notes += recent.notes
    }

    /// Why the gateway refuses every request, although its heartbeats may arrive.
    private var blocker: String? {
        guard follower.isFresh else {
            return "it has no current view of the cluster, and refuses all requests: run "
                + "`dstnode health --ready` on it for the cause"
        }
        guard keyCheck.isPending else { return nil }
        if let blocker = keyCheck.pendingReason { return "it refuses all requests: \(blocker)" }
        return "it refuses all requests until it has checked its ENCRYPTION_KEY: check the network "
            + "from it to all coordinators"
    }
}
