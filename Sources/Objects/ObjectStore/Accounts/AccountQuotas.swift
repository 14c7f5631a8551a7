import Core
import Messages
import Synchronization

/// The accounts that have a limit on stored bytes, with their buckets. Any thread.
package final class AccountQuotas: Sendable {
    struct Account {
        let quota: Int
        let meter: QuotaMeter
        var buckets: Set<BucketID> = []
    }

    /// Set for the writes of an admin job.
    @TaskLocal static var isExempt = false

    private let clocks: any Clocks
    private let accounts = Mutex<[String: Account]>([:])
    private let isEmpty = Atomic(true)

    init(clocks: any Clocks) { self.clocks = clocks }

    /// Call from one task, with all limits and buckets.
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
    func owner(of bucket: BucketInfo) -> Account? {
        guard !isEmpty.load(ordering: .relaxed), !Self.isExempt,
            var account = accounts.withLock({ $0[bucket.user] })
        else { return nil }
        // The watch may not have reported a new bucket yet.
        if !account.buckets.contains(bucket.id) { account.buckets.insert(bucket.id) }
        return account
    }
}
