import Core
import Messages

// Enforces account quotas. An account's buckets are spread over several catalogue ranges, so no
// single transaction can check its quota. Instead, the gateway checks it with the account's
// `QuotaMeter` just before the commit.
extension ObjectService {
    /// Commits an object or a part, if it fits the quota of the account that owns the bucket.
    func commitWithinQuota(
        _ kind: ProtoRangeCommand.OneOf_Kind, in bucket: BucketInfo, conditions: WriteConditions
    ) async throws(ObjectStoreError) -> ProtoRangeResult {
        guard let account = accountQuotas.owner(of: bucket, for: caller),
            let write = ProtoCheckQuota(kind)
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

    /// Runs several writes, if all of their bytes fit the quota.
    ///
    /// - Returns: `nil` if they may not fit; `body` has not run then.
    func ifAccountHasSpace<Value>(
        forBytes bytes: Int, in bucket: BucketInfo, _ body: () async throws -> Value
    ) async throws -> Value? {
        guard let account = accountQuotas.owner(of: bucket, for: caller) else {
            return try await body()
        }
        let verdict = try await account.meter.admit(
            bytes, quota: account.quota, measure: measure(account))
        guard verdict == .fits else { return nil }
        do {
            let value = try await body()
            await account.meter.settle(bytes)
            return value
        } catch {
            await account.meter.settle(bytes)
            throw error
        }
    }

    /// Rejects a write that would exceed the quota, before its body is read. Reserves nothing.
    ///
    /// - Parameter growth: The write's size, less that of the data that it replaces.
    func checkAccountQuota(growth: Int, in bucket: BucketInfo) async throws(ObjectStoreError) {
        guard growth > 0, let account = accountQuotas.owner(of: bucket, for: caller) else { return }
        let verdict = try await account.meter.admit(
            0, quota: account.quota - growth, measure: measure(account))
        if verdict == .exceeds { throw Self.exceeded(account) }
    }

    /// Waits until the write fits the quota, and reserves its bytes.
    ///
    /// - Returns: The reserved bytes, which the caller must settle after the commit.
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
                // The write may replace stored data, so its net growth may still fit. That costs a
                // query, which is made only when the full size does not fit.
                let bucket = BucketID(rawValue: write.bucket)
                bytes = Int(try await checkedQuery(.checkQuota(write), bucket: bucket).growthBytes)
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
        .accountQuotaExceeded(
            "The bucket owner's account quota of \(account.quota) bytes would be exceeded. Delete "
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
        case .commitCopy(let put):
            (bucket, key, size) = (put.bucket, put.step.key, put.step.head.size)
        case .applyUndo(let undo) where undo.steps.count == 1:
            (bucket, key, size) = (undo.bucket, undo.steps[0].key, undo.steps[0].head.size)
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
