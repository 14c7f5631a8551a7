import CTasks
import Foundation
import Simulation

/// Runs one cluster simulation in a child process. That protects the parent from a failed
/// precondition, an endless loop, and what the run's suspended tasks never free: about sixty
/// megabytes and two hundred open files.
struct WorldProcess {
    /// Holds the run's files and its outcome.
    let directory: String
    private var outcomeFile: String { directory + "/outcome.json" }

    /// The limit on CPU time. Optimized builds need a hundredth of it, debug builds a tenth.
    private static func secondsMax(_ trial: WorldTrial) -> UInt64 {
        900 + trial.milliseconds / 500
    }

    // MARK: Parent process

    /// - Parameter isSilent: Whether to discard the child's output.
    /// - Parameter variables: Environment variables that override those of this process.
    /// - Throws: If the directory or the process cannot be created.
    static func play(
        _ trial: WorldTrial, isSilent: Bool = false, variables: [String: String] = [:]
    ) throws -> WorldOutcome {
        let world = WorldProcess(directory: "\(ClusterWorld.defaultDirectory)/world-\(UUID())")
        let files = FileManager.default
        try files.createDirectory(atPath: world.directory, withIntermediateDirectories: false)
        defer { try? files.removeItem(atPath: world.directory) }
        let process = world.process(for: trial, isSilent: isSilent)
        process.environment?.merge(variables) { $1 }
        try process.run()
        process.waitUntilExit()
        let status = process.terminationStatus
        if process.terminationReason == .uncaughtSignal {
            guard status == SIGKILL else { return .broken("the process crashed, signal \(status)") }
            return .undecided(
                "the process was killed: it ran out of memory, or exceeded "
                    + "\(secondsMax(trial)) s of CPU time")
        }
        guard let told = files.contents(atPath: world.outcomeFile) else {
            return .undecided(
                "the simulation could not run: its process exited with code \(status)")
        }
        return try JSONDecoder().decode(WorldOutcome.self, from: told)
    }

    private func process(for trial: WorldTrial, isSilent: Bool) -> Process {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: DeterministicProcess.executablePath)
        process.arguments =
            ["simulate", "world", "--directory", directory] + WorldOptions.arguments(of: trial)
        var environment = ProcessInfo.processInfo.environment
        environment[DeterministicProcess.variable] = "1"
        process.standardInput = FileHandle.nullDevice
        if isSilent {
            process.standardOutput = FileHandle.nullDevice
            process.standardError = FileHandle.nullDevice
            // A backtrace takes longer than the run.
            environment["SWIFT_BACKTRACE"] = "enable=no"
        }
        process.environment = environment
        return process
    }

    // MARK: Child process

    /// Makes this process exit with its parent, or when it reaches its CPU time limit.
    func begin(_ trial: WorldTrial) throws {
        guard dst_limit_life(Self.secondsMax(trial)) == 0 else {
            throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EINVAL)
        }
    }

    func tell(_ outcome: WorldOutcome) throws {
        try JSONEncoder().encode(outcome).write(to: URL(fileURLWithPath: outcomeFile))
    }
}
