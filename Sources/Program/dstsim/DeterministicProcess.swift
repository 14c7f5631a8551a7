import Foundation
import NodeAssembly

/// Makes this process deterministic, so that a simulation run repeats exactly.
///
/// Swift seeds its hashes randomly, so dictionaries and sets iterate in a different order in each
/// process. Only a variable that is set before the process starts turns that off.
enum DeterministicProcess {
    static let variable = "SWIFT_DETERMINISTIC_HASHING"
    /// The running binary, even if its file has been replaced since the start.
    static let executablePath = "/proc/self/exe"

    /// Returns if hashing is already deterministic. Otherwise re-executes the same command with the
    /// variable set.
    ///
    /// - Throws: ``CannotRestart`` if the exec fails.
    static func ensure() throws(CannotRestart) {
        OpenFiles.raiseLimit()
        guard getenv(variable) == nil else { return }
        setenv(variable, "1", 1)
        var words = CommandLine.arguments.map { strdup($0) }
        words.append(nil)
        execv(executablePath, words)
        throw CannotRestart(reason: String(cString: strerror(errno)))
    }

    struct CannotRestart: Error, CustomStringConvertible {
        let reason: String
        var description: String {
            "dstsim could not re-execute itself (\(reason)): set \(variable)=1"
        }
    }
}
