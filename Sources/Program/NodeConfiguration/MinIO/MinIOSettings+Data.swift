import Foundation
import NodeSettings

/// The data directory of a MinIO service, and its buckets.
extension MinIOSettings {
    private static let ownPath = "/var/lib/dstorage"
    private static let bitnamiPath = "/bitnami/minio/data"
    /// The directories that the image prepares for a volume.
    private static let usualPaths = [
        ownPath, bitnamiPath, "/data", "/export", "/minio_data", "/mnt/data", "/storage",
    ]

    /// The usual paths with a volume. The image variant always has one at `/data` and at Bitnami's
    /// path, which counts only if the service has mounted it, or an earlier container filled it.
    var volumes: [String] {
        let machine = sources.machine
        return Self.usualPaths.filter {
            machine.isImage && machine.isOnVolume($0) && (!isImplicitVolume($0) || isInherited($0))
        }
    }

    /// For a service that has neither a command nor a volume.
    var fallbackPath: String { isImplicitVolume("/data") ? "/data" : Self.bitnamiPath }

    private func isImplicitVolume(_ path: String) -> Bool {
        hasMinIODefaults
            && ["/data/", Self.bitnamiPath + "/"].contains(where: (path + "/").hasPrefix)
            && sources.machine.isOnAnonymousVolume(path)
    }

    /// Compose hands an anonymous volume to the next container if both images declare its path.
    private func isInherited(_ path: String) -> Bool {
        guard path == Self.bitnamiPath else { return false }
        let contents = DriveContents([path])
        return contents.holdsNode || contents.minioDrive != nil
    }

    mutating func translateDataPath(isBitnami: Bool) {
        guard arguments?.problems.isEmpty != false else { return }
        choosePaths(isBitnami: isBitnami)
        guard let path = own(.node.dataPaths)?.listItems.first ?? own(.node.dataPath),
            isImplicitVolume(path)
        else { return }
        warn(
            "DATA_PATH",
            "\(path) is on an anonymous volume, which a new container does not get",
            volumes.first { $0 != path }.map {
                "to keep the objects, mount the volume of \($0) at /data"
            }
                ?? "to keep the objects, move them to a named volume at \(path)")
    }

    private mutating func choosePaths(isBitnami: Bool) {
        let (machine, volumes) = (sources.machine, volumes)
        // As in MinIO, the variable wins over the arguments.
        let variable =
            take("VOLUMES", "ENDPOINTS")
            ?? (arguments == nil ? takeBitnamiServers() ?? take("DATA_DIR") : nil)
        var paths = variable?.text.listItems ?? arguments?.directories ?? []
        let place = variable?.place ?? "server"
        if paths.contains(where: { $0.contains("://") }) {
            guard let drives = translateServers(paths.flatMap(\.listItems), place: place) else {
                return
            }
            paths = drives
        }
        if paths.count > 1 || paths.contains(where: { $0.contains("{") }) {
            map(.node.dataPaths, (paths.map(absolute).joined(separator: ","), place))
        } else if let path = paths.first.map(absolute) {
            map(.node.dataPath, (path, place))
            if let volume = volumes.first, !machine.isOnVolume(path) {
                refuse(
                    place, "\(path) is outside the volume at \(volume)",
                    "name that directory, or mount the volume at \(path)")
            }
        } else if isSet(.node.dataPath) || isSet(.node.dataPaths) {
            return
        } else if arguments != nil {
            refuse(place, "has no directory", "give one, as in `server /data`")
        } else if isBitnami, volumes.count > 1, volumes[0] != Self.ownPath {
            refuse(
                "DATA_PATH", "is not set, and \(volumes.joined(separator: " and ")) are volumes",
                "set it to the one for the data")
        } else if isBitnami {
            let path = volumes.first ?? fallbackPath
            set(Setting.node.dataPath.name, (path, "default of a MinIO service"))
        }
    }

    /// MinIO's image works in `/`, so `server data` means `/data` there.
    func absolute(_ path: String) -> String {
        var base = path.hasPrefix("/") ? "" : FileManager.default.currentDirectoryPath
        if sources.machine.isImage, base == Self.ownPath { base = "" }
        return "/"
            + "\(base)/\(path)".split(separator: "/").filter { $0 != "." }
            .joined(separator: "/")
    }

    /// Adds to `DEFAULT_BUCKETS`.
    mutating func translateBuckets() {
        func entries(_ text: String?) -> [String] {
            text?.replacing(";", with: ",").listItems ?? []
        }
        let variable = take("DEFAULT_BUCKETS")
        let given = entries(own(.s3.defaultBuckets))
        var added = entries(variable?.text).filter { !given.contains($0) }
        var places = variable.map { [$0.place] } ?? []
        if let variable, added.contains(where: { $0.hasSuffix(":public") }) {
            warn(
                variable.place, ":public allows anonymous downloads, but no uploads as in MinIO",
                "write :download, or allow uploads with a bucket policy")
        }
        // The gateway finds other directories itself, but not those named like the node's own.
        if arguments != nil, origins[Setting.node.dataPath.name] != nil || isSet(.node.dataPath),
            let path = own(.node.dataPath),
            !DriveContents([path]).usesOwnDirectories(byDefault: hasMinIODefaults)
        {
            let named = (given + added).map { String($0.prefix { $0 != ":" }) }
            let directories = BucketDirectories.names(in: path).filter { !named.contains($0) }
            added += directories
            if !directories.isEmpty { places.append("the empty directories in \(path)") }
        }
        guard !added.isEmpty else { return }
        set(
            Setting.s3.defaultBuckets.name,
            ((given + added).joined(separator: ","), places.joined(separator: " and ")))
    }
}
