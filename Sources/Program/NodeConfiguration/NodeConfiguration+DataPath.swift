import Core
import Foundation
import NodeSettings

/// `DATA_PATH`. A wrong path starts a blank node, so stray characters in it are never passed over.
extension NodeConfiguration {
    static func readDataPath(_ reader: inout SettingReader) -> String? {
        guard let path = reader.text(.node.dataPath) else { return nil }
        // Version 0.1.0 did not trim the path, so a node may live in the padded directory.
        if let padded = reader.untrimmed(.node.dataPath), padded != path, holdsNode(padded) {
            return choose(padded, over: path, &reader)
        }
        guard path.hasPrefix("/"), path != "/", !path.contains("\0") else {
            reader.refuse(
                .node.dataPath, "'\(path)' is not an absolute path of a directory",
                "use a path such as /opt/dstorage/data")
            return nil
        }
        let isSuspect = hasComment(path) || path.unicodeScalars.contains(where: \.isInvisible)
        if isSuspect, !holdsNode(path) {
            reader.refuse(
                .node.dataPath, "'\(path)' contains a comment or an invisible character",
                "remove it")
            return nil
        }
        return path
    }

    private static func choose(
        _ padded: String, over path: String, _ reader: inout SettingReader
    ) -> String? {
        if holdsNode(path) {
            reader.refuse(
                .node.dataPath,
                "'\(padded)' ends in white space, and both it and '\(path)' hold a node",
                "keep the right directory as '\(path)' and move the other away")
            return nil
        }
        reader.warn(
            .node.dataPath, "'\(padded)' ends in white space and is used because it holds a node",
            "stop the node, rename the directory to '\(path)' and correct the setting")
        if let origin = reader.values[.node.dataPath]?.origin {
            reader.derive(.node.dataPath, padded, from: origin)
        }
        return padded
    }

    static func holdsNode(_ path: String) -> Bool {
        let layout: AllInOneLayout = AllInOneLayout(path: path)
        return path.hasPrefix("/")
            && (FileManager.default.fileExists(atPath: path + "/node.json") || layout.exists
                || layout.hasDiskDirectory)
    }

    /// Whether any of its directories holds a node.
    var hasStartedBefore: Bool {
        let calls = (disks.paths + [dataPath]).map { path in BlockingCall { Self.holdsNode(path) } }
        return BlockingCall.values(of: calls, within: DiskSettings.responseSeconds).contains(true)
    }
}
