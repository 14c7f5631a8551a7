import Core
import Foundation

/// What `mkdir -p /data/bucket` leaves in a data directory: MinIO takes it for a bucket.
package enum BucketDirectories {
    private static let entriesMax = 64
    private static let ownNames = NodeRole.allCases.map(\.rawValue) + [AllInOneLayout.secretsName]

    /// Sorted. Empty if `path` cannot be listed, which opening the data directory reports.
    static func names(in path: String) -> [String] {
        let names = (try? DataDirectory.files(in: path)) ?? []
        // Once the node has data, an empty directory of its own is no request for a bucket.
        let isNew = !AllInOneLayout(path: path).exists
        return names.filter { name in
            !name.hasPrefix(".") && !DataDirectory.isOurs(name)
                && !AllInOneLayout.isAddedReplica(name)
                && (isNew || !ownNames.contains(name)) && holdsNoFile("\(path)/\(name)")
        }
    }

    /// Whether `path` is a directory with nothing but a few directories below it.
    package static func holdsNoFile(_ path: String) -> Bool {
        var pending = [path]
        for _ in 0...entriesMax {
            guard let next = pending.popLast() else { return true }
            guard let names = try? DataDirectory.files(in: next), names.count <= entriesMax else {
                return false
            }
            pending += names.map { "\(next)/\($0)" }
        }
        return false
    }
}
