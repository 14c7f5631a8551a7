import CTasks
import Foundation
import Simulation

/// Runs one cluster simulation in a child process. That protects the parent from a failed
/// precondition, an endless loop, and what the run's suspended tasks never free: about sixty
/// megabytes and two hundred open files.
struct SimulationProcess {
    /// Holds the run's files and its outcome.
    let directory: String
    private var outcomeFile: String { directory + "/outcome.json" }

    /// The limit on CPU time. Optimized builds need a hundredth of it, debug builds a tenth.
    private static func secondsMax(_ run: SimulationRun) -> UInt64 {
        900 + run.milliseconds / 500
    }

    // MARK: Parent process

    /// - Parameter isQuiet: Whether to discard the child's output.
    /// - Parameter variables: Environment variables that override those of this process.
    /// - Throws: If the directory or the process cannot be created.
    static func perform(
        _ run: SimulationRun, isQuiet: Bool = false, variables: [String: String] = [:]
    ) throws -> RunOutcome {
        let child = SimulationProcess(
            directory: "\(ClusterSimulation.defaultDirectory)/world-\(UUID())")
        let files = FileManager.default
        try files.createDirectory(atPath: child.directory, withIntermediateDirectories: false)
        defer { try? files.removeItem(atPath: child.directory) }
        let process = child.process(for: run, isQuiet: isQuiet)
        process.environment?.merge(variables) { $1 }
        try process.run()
        process.waitUntilExit()
        let status = process.terminationStatus
        if process.terminationReason == .uncaughtSignal {
            guard status == SIGKILL else { return .broken("the process crashed, signal \(status)") }
            return .undecided(
                "the process was killed: it ran out of memory, or exceeded "
                    + "\(secondsMax(run)) s of CPU time")
        }
        guard let outcomeData = files.contents(atPath: child.outcomeFile) else {
            return .undecided(
                "the simulation could not run: its process exited with code \(status)")
        }
        return try JSONDecoder().decode(RunOutcome.self, from: outcomeData)
    }

    private func process(for run: SimulationRun, isQuiet: Bool) -> Process {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: DeterministicProcess.executablePath)
        process.arguments =
            ["world", "--directory", directory] + SimulationOptions.arguments(of: run)
        var environment = ProcessInfo.processInfo.environment
        environment[DeterministicProcess.variable] = "1"
        process.standardInput = FileHandle.nullDevice
        if isQuiet {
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
    func limitLifetime(_ run: SimulationRun) throws {
        guard dst_limit_life(Self.secondsMax(run)) == 0 else {
            throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EINVAL)
        }
    }

    func writeOutcome(_ outcome: RunOutcome) throws {
        try JSONEncoder().encode(outcome).write(to: URL(fileURLWithPath: outcomeFile))
    }
}
