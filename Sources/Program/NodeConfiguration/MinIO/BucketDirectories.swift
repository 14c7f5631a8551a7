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
            !name.hasPrefix(".") && !DataDirectory.isAllowedInNewDirectory(name)
                && !AllInOneLayout.isAddedReplica(name)
                && (isNew || !ownNames.contains(name)) && holdsNoFile("\(path)/\(name)")
        }
    }

    /// Whether a directory that a running node finds on one of its drives asks for a bucket.
    package static func isBucket(_ name: String, on drive: String, of service: MinIOService) -> Bool
    {
        let path = "\(drive)/\(name)"
        guard !name.hasPrefix("."), name != "lost+found" else { return false }
        guard service.usesOwnDirectories else {
            return !AllInOneLayout.isOwnName(name) && holdsNoFile(path)
        }
        guard holdsMinIO(drive) else { return !holdsMinIOObjects(path) }
        return access("\(drive)/.minio.sys/buckets/\(name)", F_OK) != 0 && holdsNoFile(path)
    }

    package static func holdsMinIO(_ drive: String) -> Bool {
        access(drive + "/.minio.sys", F_OK) == 0 || errno != ENOENT
    }

    /// Looks at the first entries below `path`, depth first.
    package static func holdsMinIOObjects(_ path: String) -> Bool {
        var pending = [path]
        for _ in 0..<4 * entriesMax {
            guard let next = pending.popLast() else { break }
            // A file has no entries.
            let names = (try? DataDirectory.files(in: next)) ?? []
            if names.contains("xl.meta") || names.contains(".minio.sys") { return true }
            pending += names.suffix(entriesMax).map { "\(next)/\($0)" }
        }
        return false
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
