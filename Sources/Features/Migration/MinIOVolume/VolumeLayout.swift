import Core
import Migration

/// Why drives with MinIO's files cannot be taken over.
package enum VolumeRefusal: Error, Equatable, CustomStringConvertible {
    case unknownFormat(drive: String, format: String)
    /// The paths of two drives.
    case mixedDeployments(String, String)
    case severalMachines(commandLine: String)
    case tooFewDrives(found: Int, of: Int)
    case missingPool(commandLine: String)
    case unreadable(path: String, reason: String)

    package var description: String {
        switch self {
        case .unknownFormat(let drive, let format):
            "\(drive.printable) has an unknown MinIO format (\(format.printable.prefix(80)))"
        case .mixedDeployments(let first, let second):
            "\(first.printable) and \(second.printable) belong to different MinIO deployments"
        case .severalMachines(let line):
            "the drives belong to a MinIO of several machines (\(line.printable)), and this node "
                + "was not given all of them"
        case .tooFewDrives(let found, let total):
            "only \(found) of \(total) MinIO drives are usable: the others are missing, or belong "
                + "to a MinIO of several machines"
        case .missingPool(let line):
            "the drives of one of MinIO's pools are missing (\(line.printable))"
        case .unreadable(let path, let reason):
            "MinIO's files in \(path.printable) cannot be read: \(reason)"
        }
    }
}

/// The drives of a MinIO deployment, which must all be on this machine.
package struct VolumeLayout: Sendable {
    /// Precedes the format's name in `format.json` once files are deleted, so that MinIO does not
    /// start on the rest.
    package static let reclaimedPrefix = "reclaimed-by-dstorage:"

    package let deploymentID: String
    /// One for each drive that is unusable or incomplete.
    package let warnings: [String]
    /// Of all pools.
    let sets: [ErasureSet]

    /// The paths of the drives that are read.
    package var drives: [String] { sets.flatMap(\.drives).map(\.path) }
    /// Objects are plain files, which other programs may use.
    package var isFileSystem: Bool { sets.first?.drives.first?.format.isFileSystem == true }
    /// With the missing ones.
    package var driveCount: Int { sets.reduce(0) { $0 + $1.width } }

    /// Reads a few files of each drive. Blocks.
    ///
    /// - Parameter paths: In any order.
    /// - Returns: `nil` if MinIO has formatted none of them.
    package static func inspect(_ paths: [String]) throws(VolumeRefusal) -> VolumeLayout? {
        do {
            let (drives, warnings) = try find(paths)
            guard let first = drives.first else { return nil }
            let id = first.format.deploymentID
            if let other = drives.first(where: { $0.format.deploymentID != id }) {
                throw VolumeRefusal.mixedDeployments(first.path, other.path)
            }
            let pools = Set(drives.map(\.format.sets)).sorted { $0[0][0] < $1[0][0] }
            let sets = try pools.joined().map { try set(of: $0, among: drives) }
            let layout = VolumeLayout(deploymentID: id, warnings: warnings, sets: sets)
            if layout.driveCount > 1 { try layout.check(pools: pools.count, paths: paths.count) }
            return layout
        } catch {
            throw error as? VolumeRefusal
                ?? .unreadable(
                    path: paths.joined(separator: " "), reason: SourceError(reading: error).reason)
        }
    }

    private static func find(_ paths: [String]) throws -> (drives: [Drive], warnings: [String]) {
        var (drives, warnings) = ([Drive](), [String]())
        var refusal: VolumeRefusal?
        for path in paths {
            do {
                if let drive = try Drive(at: path) {
                    drives.append(drive)
                    if drive.isHealing || drive.isIncomplete {
                        warnings.append("\(path.printable) is not fully healed")
                    }
                    continue
                }
                let system = try Drive.system(at: path)
                try system?.child(Array("buckets".utf8))?.forEachEntry { _, _ in
                    refusal = .unknownFormat(drive: path, format: "no format.json")
                }
                warnings.append("\(path.printable) is missing or has no format.json")
            } catch let fault as VolumeFault {
                // A path that cannot be opened at all shows no sign of MinIO.
                if (try? Directory.root(path)) != nil {
                    refusal = .unreadable(path: path, reason: fault.description)
                }
                warnings.append("\(path.printable) cannot be read: \(fault)")
            }
        }
        if drives.isEmpty, let refusal { throw refusal }
        return (drives, warnings)
    }

    private static func set(of ids: [String], among drives: [Drive]) throws -> ErasureSet {
        let members = try ids.compactMap { id in
            let found = drives.filter { $0.format.driveID == id }
            guard found.count > 1 else { return found.first }
            throw VolumeRefusal.unreadable(
                path: found[1].path, reason: "it has the drive id of \(found[0].path.printable)")
        }
        let set = ErasureSet(width: ids.count, drives: members)
        let usable = members.count { !$0.isHealing }
        guard usable >= set.quorum else {
            throw VolumeRefusal.tooFewDrives(found: usable, of: set.width)
        }
        return set
    }

    /// A `format.json` names neither hosts nor other pools.
    private func check(pools: Int, paths: Int) throws {
        let list = try OpenBucket.with(Drive.systemName, on: sets) { system in
            try VolumeFault.catching { try system.contents(of: "pool.bin").map(PoolList.init) }
        }
        if case .success(let list?) = list {
            if list.hasSeveralHosts, paths < driveCount {
                throw VolumeRefusal.severalMachines(commandLine: list.commandLine)
            }
            if list.commandLines.count > pools {
                throw VolumeRefusal.missingPool(commandLine: list.commandLine)
            }
            if list.namesDrives { return }
        }
        guard paths >= driveCount else {
            throw VolumeRefusal.tooFewDrives(found: drives.count, of: driveCount)
        }
        if case .failure(let fault) = list { throw VolumeFault("pool.bin: \(fault)") }
    }
}
