import Core
import Foundation

/// Whose files are at the top of a node's drives.
struct DriveContents: Sendable {
    private enum Finding { case ownDirectory, nodeFiles, minio }

    private let findings: [(drive: String, found: Set<Finding>)]

    /// Blocks for a bounded time. A drive that does not respond counts as empty.
    init(_ drives: [String]) {
        let calls = drives.map { drive in BlockingCall { Self.inspect(drive) } }
        let seconds = drives.count > 1 ? DiskSettings.responseSeconds : Self.onlyDriveSeconds
        // One drive with a node's files settles the layout, so a hung one costs no second wait.
        var results = BlockingCall.values(of: calls, within: Self.quickSeconds)
        if results.allSatisfy({ $0?.isSubset(of: [.minio]) != false }) {
            results = BlockingCall.values(of: calls, within: seconds)
        }
        findings = zip(drives, results).map { ($0, $1 ?? []) }
    }

    private static let quickSeconds = 0.2
    private static let onlyDriveSeconds: Double = 3600

    var minioDrive: String? { findings.first { $0.found.contains(.minio) }?.drive }
    var holdsNode: Bool { has(.ownDirectory) || has(.nodeFiles) }

    /// A node's files stay where they are.
    ///
    /// - Parameter byDefault: For empty drives.
    func usesOwnDirectories(byDefault: Bool) -> Bool {
        !has(.nodeFiles) && (has(.ownDirectory) || has(.minio) || byDefault)
    }

    private func has(_ finding: Finding) -> Bool {
        findings.contains { $0.found.contains(finding) }
    }

    private static func inspect(_ drive: String) -> Set<Finding> {
        // Opening the data directory reports why it cannot be listed.
        let names = (try? DataDirectory.files(in: drive)) ?? []
        var found: Set<Finding> = names.contains(".minio.sys") ? [.minio] : []
        if names.contains(MinIOService.ownDirectoryName) { return found.union([.ownDirectory]) }
        let marks =
            ["node.json", "secrets/cluster-secret", "secrets/encryption-key"]
            + names.filter(AllInOneLayout.isOwnName).map { $0 + "/node.json" }
        for mark in marks {
            // An object of MinIO's with such a name is a directory.
            var status = stat()
            let isFile =
                stat("\(drive)/\(mark)", &status) == 0
                ? status.st_mode & S_IFMT == S_IFREG : errno == EACCES && !found.contains(.minio)
            if isFile { found.insert(.nodeFiles) }
        }
        return found
    }
}
