import Core
import Messages
import Synchronization

/// Tracks the accounts that have a quota on stored bytes, with their buckets, so that
/// ``ObjectService`` can find the quota that applies to a write. Thread-safe.
package final class AccountQuotas: Sendable {
    struct Account {
        let quota: Int
        let meter: QuotaMeter
        var buckets: Set<BucketID> = []
    }

    private let clocks: any Clocks
    private let accounts = Mutex<[String: Account]>([:])
    /// Lets writes skip the lock when no account has a quota.
    private let isEmpty = Atomic(true)

    init(clocks: any Clocks) { self.clocks = clocks }

    /// Replaces all limits and buckets. Call it from one task only.
    package func update(
        _ limits: [String: ProtoAccountLimits], buckets: some Sequence<ProtoBucket>
    ) {
        let old = accounts.withLock { $0 }
        var new: [String: Account] = [:]
        for (name, quota) in limits.compactMapValues(\.quota) {
            new[name] = Account(
                quota: Int(clamping: quota), meter: old[name]?.meter ?? QuotaMeter(clocks: clocks))
        }
        if !new.isEmpty {
            for bucket in buckets {
                let id = BucketID(rawValue: bucket.id)
                new[UserName.user(ofOwner: bucket.owner)]?.buckets.insert(id)
            }
        }
        accounts.withLock { [new] in $0 = new }
        isEmpty.store(new.isEmpty, ordering: .relaxed)
    }

    /// - Returns: `nil` if no quota applies.
    func owner(of bucket: BucketInfo, for caller: Caller) -> Account? {
        guard !isEmpty.load(ordering: .relaxed), !caller.ignoresAccountQuota,
            var account = accounts.withLock({ $0[bucket.user] })
        else { return nil }
        // The cached cluster view may not include a new bucket yet.
        if !account.buckets.contains(bucket.id) { account.buckets.insert(bucket.id) }
        return account
    }
}
