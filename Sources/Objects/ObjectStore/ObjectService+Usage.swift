import Core
import Foundation
import Messages

// Reads bucket usage, and sets and checks bucket quotas. Both are stored in the bucket's range.
extension ObjectService {
    /// - Returns: In the order of `buckets`.
    package func usage(
        of buckets: [BucketInfo]
    ) async throws(ObjectStoreError) -> [ProtoBucketUsage] {
        try await usage(ofBuckets: buckets.map(\.id))
    }

    func usage(ofBuckets ids: [BucketID]) async throws(ObjectStoreError) -> [ProtoBucketUsage] {
        let pages = usagePages(of: ids.map(\.rawValue))
        var found: [UInt64: ProtoBucketUsage] = [:]
        for start in stride(from: 0, to: pages.count, by: ObjectStoreLimits.usageQueriesMax) {
            let results = await withTaskGroup(of: UsageResult.self) { group in
                for page in pages[start...].prefix(ObjectStoreLimits.usageQueriesMax) {
                    group.addTask { await self.usage(ofPage: page) }
                }
                return await group.reduce(into: [UsageResult]()) { $0.append($1) }
            }
            for result in results {
                for usage in try result.get() { found[usage.bucket] = usage }
            }
        }
        let usage = ids.compactMap { found[$0.rawValue] }
        guard usage.count == ids.count else {
            throw .damaged("a range did not report the usage of one of its buckets")
        }
        return usage
    }

    private typealias UsageResult = Result<[ProtoBucketUsage], ObjectStoreError>

    /// Groups bucket ids into pages, each of which is one query to one range.
    private func usagePages(of ids: [UInt64]) -> [[UInt64]] {
        let starts = load?.rangeStarts.map(\.rawValue).sorted() ?? []
        let size = ObjectStoreLimits.pageEntriesMax
        return Dictionary(grouping: ids) { id in starts.last { $0 <= id } ?? id }
            .sorted { $0.key < $1.key }
            .flatMap { _, ids in
                stride(from: 0, to: ids.count, by: size).map { Array(ids[$0...].prefix(size)) }
            }
    }

    private func usage(ofPage ids: [UInt64]) async -> UsageResult {
        do {
            let response = try await checkedQuery(
                .getBucketUsage(.with { $0.buckets = ids }), bucket: BucketID(rawValue: ids[0]))
            return .success(response.bucketUsage.buckets)
        } catch {
            return .failure(error)
        }
    }

    /// Replaces the bucket's limits on bytes and on objects. Stored objects stay, even if they
    /// exceed the new quota.
    package func setQuota(
        _ quota: ProtoQuota, of bucket: BucketInfo
    ) async throws(ObjectStoreError) {
        var command = ProtoSetQuota()
        command.bucket = bucket.id.rawValue
        command.quota = quota
        _ = try await commit(.setQuota(command), bucket: bucket.id)
    }

    /// Rejects a large write that exceeds the bucket or account quota, before the body is stored.
    /// The commit checks again.
    package func checkQuota(
        forBytes length: Int?, _ key: ObjectKey, part: (upload: UploadID, number: Int)? = nil,
        in bucket: BucketInfo
    ) async throws(ObjectStoreError) {
        guard let length, length >= ObjectStoreLimits.earlyQuotaBytesMin else { return }
        var query = ProtoCheckQuota()
        query.bucket = bucket.id.rawValue
        query.key = key.data
        query.size = UInt64(length)
        if let part {
            query.upload = part.upload.data
            query.part = UInt32(part.number)
        }
        let growth = try await checkedQuery(.checkQuota(query), bucket: bucket.id).growthBytes
        try await checkAccountQuota(growth: Int(growth), in: bucket)
    }
}

extension ProtoBucketUsage {
    /// The bytes that count against a quota.
    package var storedBytes: Int { Int(clamping: objectBytes + noncurrentBytes + uploadBytes) }
}
