import Foundation
import NodeAssembly

/// A process that plays simulated worlds, which does the same each time.
///
/// Dictionaries and sets iterate in another order in each process, unless told otherwise before the
/// process begins.
enum DeterministicProcess {
    static let variable = "SWIFT_DETERMINISTIC_HASHING"
    /// This very one, also where its file has been replaced since.
    static let program = "/proc/self/exe"

    /// Returns where that is so already; else this process becomes another of the same command.
    ///
    /// - Throws: ``CannotRestart`` where the system refuses.
    static func ensure() throws(CannotRestart) {
        OpenFiles.raiseLimit()
        guard getenv(variable) == nil else { return }
        setenv(variable, "1", 1)
        var words = CommandLine.arguments.map { strdup($0) }
        words.append(nil)
        execv(program, words)
        throw CannotRestart(reason: String(cString: strerror(errno)))
    }

    struct CannotRestart: Error, CustomStringConvertible {
        let reason: String
        var description: String {
            "dstnode could not re-execute itself (\(reason)): set \(variable)=1"
        }
    }
}
