import AdminAPI
import ClusterView
import Core
import Foundation
import Messages

/// The cluster in MinIO's terms: a server is a process, and a drive is a storage node. Pure.
struct MinIOCluster {
    let report: ClusterReport
    let drives: [ClusterReport.Node]
    /// How many fragments or copies of a new object can be lost.
    private let parity: Int
    /// By address.
    private let servers: [String: [ClusterReport.Node]]
    private let uptimes: [String: UInt64]

    init(_ survey: ClusterSurvey) {
        report = StatusReport.make(survey)
        let profile: ErasureProfile? = survey.state.erasureProfile
        let isCoded = report.erasure.map { !$0.fallbackProfiles.contains($0.profile) } ?? true
        parity =
            (isCoded ? profile?.parityCount : nil) ?? max(0, survey.state.replicationFactor - 1)
        let all: [ClusterReport.Node] = report.nodes
        let present = all.filter { $0.membership != "left" && !$0.isReplaced(among: all) }
        servers = Dictionary(grouping: present, by: \.address)
        drives = present.filter { $0.role == "storage" }
        uptimes = Dictionary(survey.details.map { ("\($0)", $1.uptimeMs / 1000) }) { $1 }
    }

    var onlineDrives: Int { drives.count(where: \.isOnline) }
    var offlineDrives: Int { drives.count - onlineDrives }
    var onlineServers: Int { servers.values.count { $0.contains(where: \.isOnline) } }
    var offlineServers: Int { servers.count - onlineServers }

    /// Whether the catalogue can be read.
    var hasQuorum: Bool {
        report.upgrade != nil && report.ranges.allSatisfy { $0.leader != nil }
    }

    var info: JSONObject {
        // There are no fixed erasure sets, but some versions of mc need an entry for each pool.
        let backend: JSONObject = [
            "backendType": "Erasure", "onlineDisks": onlineDrives, "offlineDisks": offlineDrives,
            "standardSCParity": parity, "rrSCParity": parity, "totalSets": [0],
            "totalDrivesPerSet": [0],
        ]
        return [
            "mode": hasQuorum ? "online" : "offline", "deploymentID": report.cluster,
            "backend": backend, "servers": servers.sorted { $0.key < $1.key }.map(server),
        ]
    }

    var storageInfo: JSONObject {
        func counts(isOnline: Bool) -> [String: Int] {
            Dictionary(grouping: drives, by: \.address).mapValues {
                $0.count { $0.isOnline == isOnline }
            }
        }
        let erasureBackend: Int = 2
        let backend: JSONObject = [
            "Type": erasureBackend, "OnlineDisks": counts(isOnline: true),
            "OfflineDisks": counts(isOnline: false), "StandardSCParity": parity,
            "RRSCParity": parity,
        ]
        return ["Disks": drives.map(\.drive), "Backend": backend]
    }

    private func server(_ address: String, _ nodes: [ClusterReport.Node]) -> JSONObject {
        let online: ClusterReport.Node? = nodes.first(where: \.isOnline)
        let isUnknown: Bool = nodes.allSatisfy { $0.state == "unknown" }
        var server: JSONObject = [
            "endpoint": address.printable, "version": (online ?? nodes[0]).version.printable,
            "state": online != nil ? "online" : isUnknown ? "unknown" : "offline",
            "drives": nodes.filter { $0.role == "storage" }.map(\.drive), "poolNumber": 1,
        ]
        server["uptime"] = nodes.compactMap { uptimes[$0.id] }.max()
        return server
    }
}

extension ClusterReport.Node {
    fileprivate var isOnline: Bool { state == "up" && membership != "lost" }

    /// Another node runs in its place, and its data has been rebuilt.
    fileprivate func isReplaced(among nodes: [Self]) -> Bool {
        guard membership == "lost", partitions == 0 else { return false }
        return nodes.contains { other in
            let isSameServer =
                other.address == address || machine != nil && other.machine == machine
            return isSameServer && other.isOnline && other.role == role && other.disk == disk
        }
    }

    fileprivate var drive: JSONObject {
        var drive: JSONObject = [
            "endpoint": address + (disk ?? ""), "uuid": id,
            "state": isOnline ? "ok" : state == "unknown" ? "unknown" : "offline",
        ]
        drive["path"] = disk
        guard isOnline else { return drive }
        (drive["usedspace"], drive["availspace"]) = (usedBytes, freeBytes)
        drive["totalspace"] = usedBytes &+ freeBytes
        return drive
    }
}

extension ClusterReport.Space {
    /// Excludes the space that other files take on the same disks.
    var totalBytes: UInt64 { usedBytes &+ freeBytes }
}

extension BucketReport {
    var versionBytes: UInt64 { bytes &+ noncurrentBytes }
    /// As in MinIO, a bucket that was never versioned has none.
    var versions: UInt64 { versioning == nil ? 0 : objects &+ noncurrentVersions }
}

extension [BucketReport] {
    func total(_ value: (BucketReport) -> UInt64) -> UInt64 { reduce(0) { $0 &+ value($1) } }
}
