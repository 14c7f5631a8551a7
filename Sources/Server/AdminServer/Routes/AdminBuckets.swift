import AdminAPI
import Core
import Foundation
import Logging
import Messages
import ObjectStore
import S3

/// Lists the buckets of all users with their usage, and sets quotas.
struct AdminBuckets: AdminHandlers {
    let context: AdminContext

    func register(in router: inout AdminRouter) {
        router.on(adminAPI.buckets.list) {
            try await list(owner: $0.query()["owner"], after: $0.query()["after"] ?? "")
        }
        router.on(adminAPI.buckets.show) { try await report(of: $0.name) }
        router.on(adminAPI.buckets.setQuota) {
            try await setQuota(Self.quota(in: $0.bytes), of: $0.name)
        }
    }

    func report(of name: String) async throws -> BucketReport {
        try await reports(of: [bucket(name)])[0]
    }

    func setQuota(_ quota: ProtoQuota, of name: String) async throws -> BucketReport {
        let bucket = try await bucket(name)
        try await context.objects.setQuota(quota, of: bucket)
        context.logger.notice(
            "bucket quota changed",
            metadata: [
                "bucket": "\(name)", "bytes": quota.hasBytes ? "\(quota.bytes)" : "none",
                "objects": quota.hasObjects ? "\(quota.objects)" : "none",
            ])
        return try await reports(of: [bucket])[0]
    }

    /// Every page. The catalogue limits the number of buckets.
    func all(owner: String? = nil) async throws -> [BucketReport] {
        var all = BucketList(buckets: [], next: "")
        while let after = all.next {
            let page = try await list(owner: owner, after: after)
            all.buckets += page.buckets
            all.next = page.next
        }
        return all.buckets
    }

    private func list(owner: String?, after: String) async throws -> BucketList {
        if let owner, !context.access.userExists(owner) {
            throw S3Error(.invalidRequest, "There is no user '\(owner.printable)'.")
        }
        let page = try await context.objects.listBuckets(
            owner: owner, after: after, limit: ObjectStoreLimits.pageEntriesMax)
        return BucketList(buckets: try await reports(of: page.buckets), next: page.nextAfter)
    }

    private func bucket(_ name: String) async throws -> BucketInfo {
        try await context.objects.bucket(name)
    }

    private func reports(of buckets: [BucketInfo]) async throws -> [BucketReport] {
        zip(buckets, try await context.objects.usage(of: buckets)).map { bucket, usage in
            var report = BucketReport(
                name: bucket.name, owner: bucket.user,
                createdMilliseconds: bucket.created.milliseconds)
            report.objects = usage.objectCount
            report.bytes = usage.objectBytes
            report.noncurrentVersions = usage.noncurrentCount
            report.noncurrentBytes = usage.noncurrentBytes
            report.deleteMarkers = usage.markerCount
            let versioning = usage.settings.versioning
            report.versioning = versioning == .never ? nil : "\(versioning)"
            report.hasObjectLock = usage.settings.isLockEnabled
            report.uploads = usage.uploadCount
            report.uploadBytes = usage.uploadBytes
            report.quota.bytes = usage.quota.hasBytes ? usage.quota.bytes : nil
            report.quota.objects = usage.quota.hasObjects ? usage.quota.objects : nil
            report.isCounting = usage.isCounting
            return report
        }
    }

    /// Refuses unknown names: a misspelt limit would otherwise remove the quota.
    private static func quota(in body: [UInt8]) throws(S3Error) -> ProtoQuota {
        guard let limits = try? JSONDecoder().decode([String: Int64?].self, from: Data(body)),
            limits.allSatisfy({ ["bytes", "objects"].contains($0.key) && $0.value ?? 0 >= 0 })
        else {
            throw S3Error(
                .invalidRequest,
                "The body must be {\"bytes\": NUMBER, \"objects\": NUMBER}, with whole numbers "
                    + "from 0. Leave a name out for no limit.")
        }
        var quota = ProtoQuota()
        if case let bytes?? = limits["bytes"] { quota.bytes = UInt64(bytes) }
        if case let objects?? = limits["objects"] { quota.objects = UInt64(objects) }
        return quota
    }
}
