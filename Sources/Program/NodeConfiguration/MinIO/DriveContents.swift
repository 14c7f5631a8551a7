import Core
import Foundation

/// Whose files are at the top of a node's drives.
struct DriveContents: Sendable {
    private enum Finding { case ownDirectory, nodeFiles, secrets, unreadable, minio }

    private let findings: [(drive: String, found: Set<Finding>)]

    /// Blocks for a bounded time. A drive that does not respond counts as empty.
    init(_ drives: [String]) {
        let calls = drives.map { drive in BlockingCall { Self.inspect(drive) } }
        let seconds = drives.count > 1 ? DiskSettings.responseSeconds : Self.onlyDriveSeconds
        // One drive with a node's files settles the layout, so a hung one costs no second wait.
        var results = BlockingCall.values(of: calls, within: Self.quickSeconds)
        if results.allSatisfy({ $0?.isSubset(of: [.minio, .unreadable]) != false }) {
            results = BlockingCall.values(of: calls, within: seconds)
        }
        findings = zip(drives, results).map { ($0, $1 ?? []) }
    }

    private static let quickSeconds = 0.2
    private static let onlyDriveSeconds: Double = 3600

    var minioDrive: String? { findings.first { $0.found.contains(.minio) }?.drive }
    var holdsNode: Bool { has(.ownDirectory) || has(.nodeFiles) }

    /// A drive with a node's files at its top, although the drives hold a hidden node too.
    var conflictingDrive: String? {
        has(.ownDirectory) ? findings.first { $0.found.contains(.nodeFiles) }?.drive : nil
    }

    /// A node's files stay where they are.
    ///
    /// - Parameter byDefault: For empty drives.
    func usesOwnDirectories(byDefault: Bool) -> Bool {
        if holdsNode { return has(.ownDirectory) }
        return has(.minio) || byDefault && !has(.secrets) && !has(.unreadable)
    }

    private func has(_ finding: Finding) -> Bool {
        findings.contains { $0.found.contains(finding) }
    }

    private static func inspect(_ drive: String) -> Set<Finding> {
        // Opening the data directory reports why it cannot be listed.
        let names = (try? DataDirectory.files(in: drive)) ?? []
        var found: Set<Finding> = names.contains(".minio.sys") ? [.minio] : []
        if names.contains(MinIOService.ownDirectoryName) { found.insert(.ownDirectory) }
        let marks =
            ["node.json", "secrets/cluster-secret", "secrets/encryption-key"]
            + names.filter(AllInOneLayout.isOwnName).map { $0 + "/node.json" }
        for mark in marks {
            // An object of MinIO's with such a name is a directory.
            var status = stat()
            if stat("\(drive)/\(mark)", &status) != 0 {
                if errno == EACCES { found.insert(.unreadable) }
            } else if status.st_mode & S_IFMT == S_IFREG {
                found.insert(mark.hasPrefix("secrets/") ? .secrets : .nodeFiles)
            }
        }
        return found
    }
}
