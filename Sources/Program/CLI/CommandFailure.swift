import Core
import NodeConfiguration

/// Ends a command with exit code 1; the argument parser prints the text on standard error.
struct CommandFailure: Error, CustomStringConvertible {
    let description: String

    init(_ text: String) { description = text.printable }

    /// The trimmed content of a small file, or a failure that names the file.
    static func reading(_ path: String) throws(CommandFailure) -> String {
        do {
            return try TextFile.secret(path)
        } catch {
            throw CommandFailure("\(path) \(error)")
        }
    }
}
