import AdminAPI
import Core
import HTTPServer
import Logging
import Synchronization

/// The gauges that common MinIO alerts use. One whose value is not known is left out.
package final class MinIOMetrics: Sendable {
    private struct Sample {
        let cluster: MinIOCluster
        var buckets: [BucketReport]?
    }

    private let context: AdminContext
    /// Scrapes can be anonymous, so they share one survey. It has no expiry while it runs.
    private let latest = Mutex<(task: Task<Sample, Never>, expires: UInt64)?>(nil)

    package init(_ context: AdminContext) { self.context = context }

    package func text(for scope: Scrape.Scope) async -> String {
        switch scope {
        case .node: ""
        case .cluster: Self.cluster(await sample(), isVersion3: false)
        case .clusterVersion3: Self.cluster(await sample(), isVersion3: true)
        case .buckets: Self.buckets(await sample().buckets ?? [])
        }
    }

    private func sample() async -> Sample {
        let task: Task<Sample, Never> = latest.withLock { latest in
            if let latest, context.clocks.monotonic.milliseconds < latest.expires {
                return latest.task
            }
            let task = Task { await self.survey() }
            latest = (task, .max)
            return task
        }
        return await task.value
    }

    private func survey() async -> Sample {
        let info = MinIOInfo(context: context)
        var sample = Sample(cluster: await info.cluster())
        do {
            sample.buckets = try await info.buckets(in: sample.cluster)
        } catch {
            context.logger.debug("a scrape lacks the usage", metadata: ["error": "\(error)"])
        }
        let expires = context.clocks.monotonic.milliseconds + AdminLimits.scrapeReuseMilliseconds
        latest.withLock { $0?.expires = expires }
        return sample
    }

    private static func cluster(_ sample: Sample, isVersion3: Bool) -> String {
        let (cluster, space) = (sample.cluster, sample.cluster.report.space)
        var text: String = ""
        func add(_ version2: String, _ version3: String, _ value: (some BinaryInteger)?) {
            guard let value else { return }
            let name: String = "minio_cluster_" + (isVersion3 ? version3 : version2)
            text += "# TYPE \(name) gauge\n\(name) \(value)\n"
        }
        add("nodes_online_total", "health_nodes_online_count", cluster.onlineServers)
        add("nodes_offline_total", "health_nodes_offline_count", cluster.offlineServers)
        add("drive_online_total", "health_drives_online_count", cluster.onlineDrives)
        add("drive_offline_total", "health_drives_offline_count", cluster.offlineDrives)
        add("drive_total", "health_drives_count", cluster.drives.count)
        add("capacity_raw_total_bytes", "health_capacity_raw_total_bytes", space?.totalBytes)
        add("capacity_raw_free_bytes", "health_capacity_raw_free_bytes", space?.freeBytes)
        add("bucket_total", "usage_objects_buckets_count", sample.buckets?.count)
        add("usage_object_total", "usage_objects_count", sample.buckets?.total(\.objects))
        add("usage_total_bytes", "usage_objects_total_bytes", sample.buckets?.total(\.versionBytes))
        return text
    }

    private static func buckets(_ buckets: [BucketReport]) -> String {
        func gauge(_ name: String, _ value: (BucketReport) -> UInt64?) -> String {
            let lines: [String] = buckets.compactMap { bucket in
                value(bucket).map { "\(name){bucket=\"\(bucket.name)\"} \($0)\n" }
            }
            return lines.isEmpty ? "" : "# TYPE \(name) gauge\n" + lines.joined()
        }
        return gauge("minio_bucket_usage_total_bytes") { $0.versionBytes }
            + gauge("minio_bucket_usage_object_total") { $0.objects }
            + gauge("minio_bucket_quota_total_bytes") { $0.quota.bytes }
    }
}
