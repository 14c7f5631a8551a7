import Core
import Messages

// An account's buckets lie in several ranges, so no transaction can check its quota. The gateway
// does, just before the commit.
extension ObjectService {
    /// Commits an object or a part, if the bucket's owner has space for it.
    func commitWithinQuota(
        _ kind: ProtoRangeCommand.OneOf_Kind, in bucket: BucketInfo, conditions: WriteConditions
    ) async throws(ObjectStoreError) -> ProtoRangeResult {
        guard let account = accountQuotas.owner(of: bucket), let write = ProtoCheckQuota(kind)
        else { return try await commit(write: kind, in: bucket, conditions: conditions) }
        let bytes = try await admit(write, to: account)
        do {
            let result = try await commit(write: kind, in: bucket, conditions: conditions)
            await account.meter.settle(bytes)
            return result
        } catch {
            await account.meter.settle(bytes)
            throw error
        }
    }

    /// Refuses a write before its body is read. It reserves nothing.
    func checkAccountQuota(growth: Int, in bucket: BucketInfo) async throws(ObjectStoreError) {
        guard growth > 0, let account = accountQuotas.owner(of: bucket) else { return }
        let verdict = try await account.meter.admit(
            0, quota: account.quota - growth, measure: measure(account))
        if verdict == .exceeds { throw Self.exceeded(account) }
    }

    /// - Returns: The bytes to settle.
    private func admit(
        _ write: ProtoCheckQuota, to account: AccountQuotas.Account
    ) async throws(ObjectStoreError) -> Int {
        var bytes = Int(write.size)
        for attempt in 0..<ObjectStoreLimits.quotaAttemptsMax where !Task.isCancelled {
            guard bytes > 0 else { return 0 }
            let verdict = try await account.meter.admit(
                bytes, quota: account.quota, measure: measure(account))
            if verdict == .fits { return bytes }
            if attempt == 0 {
                // What it replaces is looked up only now that it matters.
                let bucket = BucketID(rawValue: write.bucket)
                bytes = Int(try await ask(.checkQuota(write), bucket: bucket).growthBytes)
                if bytes < write.size { continue }
            }
            if verdict == .exceeds { throw Self.exceeded(account) }
            try? await clocks.sleep(for: .milliseconds(ObjectStoreLimits.quotaPause))
        }
        throw .slowDown("writes that compete for the rest of an account's quota did not finish")
    }

    private func measure(_ account: AccountQuotas.Account) -> QuotaMeter.Measure {
        { [self] () throws(ObjectStoreError) in
            try await usage(ofBuckets: Array(account.buckets)).reduce(0) { $0 + $1.storedBytes }
        }
    }

    private static func exceeded(_ account: AccountQuotas.Account) -> ObjectStoreError {
        .quotaExceeded(
            "\(ObjectStoreError.accountQuota) of \(account.quota) bytes would be exceeded. Delete "
                + "objects or versions, abort multipart uploads, or have the quota raised.")
    }
}

extension ProtoCheckQuota {
    /// - Returns: `nil` for a command that adds no bytes.
    fileprivate init?(_ kind: ProtoRangeCommand.OneOf_Kind) {
        self.init()
        switch kind {
        case .putObject(let put):
            bucket = put.bucket
            key = put.key
            size = put.head.size
        case .importVersion(let put):
            bucket = put.bucket
            key = put.key
            size = put.head.size
        case .storeReplica(let put):
            bucket = put.version.bucket
            key = put.version.key
            size = put.version.head.size
        case .putPart(let put):
            bucket = put.bucket
            key = put.key
            size = put.part.size
            upload = put.upload
            part = put.part.number
        default: return nil
        }
    }
}
