import Core
import Foundation
import NodeSettings

/// `ERASURE_CODING`.
extension NodeConfiguration {
    static func readErasureCoding(_ reader: inout SettingReader) -> ErasureSetting? {
        guard let text = reader.text(.node.erasureCoding),
            reader.values[.node.erasureCoding]?.origin != .standard
        else { return nil }
        if let setting = ErasureSetting(text) { return setting }
        reader.refuse(
            .node.erasureCoding, "'\(text.printable)' is not supported",
            "use one of \(ErasureSetting.choices)")
        return nil
    }

    /// Refuses a profile that the cluster which this node would form cannot hold.
    func checkErasureCoding(_ reader: inout SettingReader) {
        guard case .profile(let profile) = erasureCoding, mayFormCluster else { return }
        let diskCount = max(1, disks.paths.count)
        if isStandalone, diskCount < profile.width {
            reader.refuse(
                .node.erasureCoding,
                "\(profile) needs \(profile.width) disks, and this node is alone with \(diskCount)",
                "list more in DATA_PATHS, set SEED_NODES, or use auto")
        } else if replicationFactor < profile.copiesNeeded {
            reader.refuse(
                .node.erasureCoding,
                "\(profile) needs \(profile.copiesNeeded) copies of small chunks, and "
                    + "REPLICATION_FACTOR is \(replicationFactor)",
                "set that to \(profile.copiesNeeded) or more")
        }
    }

    private var mayFormCluster: Bool {
        guard formation != .never else { return false }
        if isAllInOne { return !AllInOneLayout(path: dataPath).holdsData }
        return role == .coordinator
            && !FileManager.default.fileExists(atPath: dataPath + "/node.json")
    }
}
