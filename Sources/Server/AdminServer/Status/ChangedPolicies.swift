import Access
import AdminAPI
import Core
import IAM
import Messages
import MinIO
import S3
import Synchronization

/// Lists the policies from MinIO whose meaning has changed since an earlier release stored them.
final class ChangedPolicies: Sendable {
    /// The time budget of one report. The next report continues with the unchecked policies.
    private static let checkTime: Duration = .seconds(1)
    private static let namesMax: Int = 50

    private let context: AdminContext
    /// By key id: the revision of its policy that was checked, and the result.
    private let checkedKeys: Mutex<[String: (revision: UInt64, isChanged: Bool)]> = Mutex([:])

    init(context: AdminContext) { self.context = context }

    func describe(in report: inout ClusterReport) async {
        guard report.isStale != true, let corrections = context.access.corrections,
            let directory = context.access.loadedDirectory
        else { return }
        let deadline: ContinuousClock.Instant = .now + Self.checkTime
        var (changed, unchecked): ([String], Int) = ([], 0)
        for account in directory.accounts.values {
            let suffix: String = account.name == UserName.builtIn ? "" : " of \(account.name)"
            for policy in account.all(.policy) where !policy.minIOSource.isEmpty {
                if ContinuousClock.now > deadline {
                    unchecked += 1
                } else if corrections.documents(for: policy, in: account) != nil {
                    changed.append("policy \(policy.minIOName.printable)\(suffix)")
                }
            }
        }
        let keys: [String: ProtoAccessKey] = context.follower.state.accessKeys
        checkedKeys.withLock {
            $0 = $0.filter { keys[$0.key]?.policyRevision == $0.value.revision }
        }
        for key in keys.values where key.policyRevision != 0 {
            switch await isChanged(key, before: deadline) {
            case true?: changed.append("key \(key.id.printable)")
            case false?: break
            case nil: unchecked += 1
            }
        }
        var notes: [String] = []
        if !changed.isEmpty {
            var names: [String] = Array(changed.sorted().prefix(Self.namesMax))
            if changed.count > names.count { names.append("\(changed.count - names.count) more") }
            notes.append(
                "an earlier release enforced only part of these policies from MinIO, so their "
                    + "meaning has changed: \(names.joined(separator: ", ")). Review each, and "
                    + "write it again with `mc admin policy create` or `mc admin accesskey edit`. "
                    + "If it stays listed, reword its Deny: see \"MinIO's admin API\" in the manual"
            )
        }
        if unchecked > 0, ContinuousClock.now > deadline {
            notes.append(
                "\(unchecked) policies are not checked yet for a meaning that an upgrade has "
                    + "changed: the next `dstnode status` goes on")
        }
        if !notes.isEmpty { report.notes = (report.notes ?? []) + notes }
    }

    /// - Returns: `nil` if there is no time left, or the policy cannot be loaded, which is logged.
    private func isChanged(_ key: ProtoAccessKey, before deadline: ContinuousClock.Instant) async
        -> Bool?
    {
        if let known = checkedKeys.withLock({ $0[key.id] }) { return known.isChanged }
        guard ContinuousClock.now < deadline,
            let policy = try? await context.access.policy(
                ofKey: key.id, revision: key.policyRevision)
        else { return nil }
        checkedKeys.withLock { $0[key.id] = (key.policyRevision, policy.isCorrected) }
        return policy.isCorrected
    }
}
