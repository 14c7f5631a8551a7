import AdminAPI
import Core
import HTTPServer
import ObjectStore
import S3

/// MinIO's routes for the servers, the drives and the usage of the cluster.
struct MinIOInfo: AdminHandlers {
    let context: AdminContext

    func register(in router: inout AdminRouter) {
        router.minIO("GET /info", .getStatus, traits: [.duringOutage]) { _ in try await info() }
        router.minIO("GET /storageinfo", .getStatus, traits: [.duringOutage]) { _ in
            try .json(object: await cluster().storageInfo)
        }
        router.minIO("GET /datausageinfo", .listBuckets) { _ in try await usage() }
    }

    func cluster() async -> MinIOCluster {
        MinIOCluster(await ClusterSurvey.take(context.pool, context.follower))
    }

    /// Fails at once in an outage, which the caller reports and must not wait out.
    func buckets(in cluster: MinIOCluster) async throws -> [BucketReport] {
        guard cluster.hasQuorum else {
            throw S3Error(.serviceUnavailable, "The coordinators have no quorum.")
        }
        return try await AdminBuckets(context: context).all()
    }

    private func info() async throws -> Reply {
        let cluster: MinIOCluster = await cluster()
        var info: JSONObject = cluster.info
        info["region"] = context.region
        do {
            let buckets: [BucketReport] = try await buckets(in: cluster)
            info["buckets"] = ["count": buckets.count]
            info["objects"] = ["count": buckets.total(\.objects)]
            info["versions"] = ["count": buckets.total(\.versions)]
            info["deletemarkers"] = ["count": buckets.total(\.deleteMarkers)]
            info["usage"] = ["size": buckets.total(\.versionBytes)]
        } catch {
            for name in ["buckets", "objects", "versions", "deletemarkers", "usage"] {
                info[name] = ["error": (error as? S3Error)?.message ?? "\(error)"]
            }
        }
        return try .json(object: info)
    }

    private func usage() async throws -> Reply {
        let buckets: [BucketReport] = try await AdminBuckets(context: context).all()
        let byName: [String: BucketReport] = Dictionary(buckets.map { ($0.name, $0) }) { $1 }
        let details: [String: [String: UInt64]] = byName.mapValues {
            [
                "size": $0.versionBytes, "objectsCount": $0.objects, "versionsCount": $0.versions,
                "deleteMarkersCount": $0.deleteMarkers,
            ]
        }
        let space: ClusterReport.Space = SpaceReport.space(of: context.follower.state)
        let usage: JSONObject = [
            "lastUpdate": ISODate.format(context.clocks.wall), "bucketsCount": buckets.count,
            "objectsCount": buckets.total(\.objects), "versionsCount": buckets.total(\.versions),
            "deleteMarkersCount": buckets.total(\.deleteMarkers),
            "objectsTotalSize": buckets.total(\.versionBytes), "bucketsUsageInfo": details,
            "bucketsSizes": byName.mapValues(\.versionBytes), "capacity": space.totalBytes,
            "freeCapacity": space.freeBytes, "usedCapacity": space.usedBytes,
        ]
        return try .json(object: usage)
    }
}
