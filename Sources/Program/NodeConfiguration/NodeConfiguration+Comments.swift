import Core
import Foundation
import NodeSettings

/// The env files of Docker and systemd keep a trailing `# comment` in a value. In a path, that
/// names another directory, which is created without any error.
extension NodeConfiguration {
    /// A number is no comment: `/mnt/disk #1`.
    static func hasComment(_ text: String) -> Bool {
        let characters: [Character] = Array(text) + [" "]
        return characters.indices.dropFirst().dropLast().contains {
            characters[$0] == "#" && characters[$0 - 1].isWhitespace && !characters[$0 + 1].isNumber
        }
    }

    /// Refuses them at a first start. An existing node may have files at such a path, so it goes on
    /// using the value, and reports it.
    mutating func checkComments(_ reader: inout SettingReader) {
        let suspects: [(setting: Setting, path: String)] = Setting.all.compactMap { setting in
            // `DATA_PATH` is refused unless a node lives at that very path.
            guard setting != .node.dataPath || Self.hasComment(dataPath),
                let path = reader.files[setting] ?? reader.values[setting]?.text,
                reader.files[setting] != nil || Self.isPath(path, in: setting),
                Self.hasComment(path)
            else { return nil }
            // A URL may have a password or a token.
            return (setting, path.hasPrefix("/") ? "'\(path)'" : "its value")
        }
        guard !suspects.isEmpty else { return }
        let isExisting: Bool = hasStartedBefore
        for (setting, path) in suspects {
            guard isExisting else {
                reader.refuse(setting, "\(path) contains a comment", "put it on a line of its own")
                continue
            }
            let text: String = "\(path) contains a comment, which is used as part of the path"
            let advice: String =
                "put the comment on a line of its own, and move any files to the intended path"
            reader.warn(setting, text, advice)
            problems.append("\(setting.name): \(text): \(advice)".printable)
        }
    }

    private static func isPath(_ text: String, in setting: Setting) -> Bool {
        text.hasPrefix("/") || text.contains("://")
            || ["_FILE", "_MOUNT", "_TARGET"].contains(where: setting.name.hasSuffix)
    }
}
