import Core

/// The statistics of a simulation run that passed.
package struct SimulationReport: Codable, Equatable, Sendable, CustomStringConvertible {
    package var seed: UInt64
    package var scenario: String
    package var readyMilliseconds: UInt64
    /// From the end of the fault phase until all nodes were ready.
    package var healedMilliseconds: UInt64
    /// From then until every chunk had its copies and all garbage was gone.
    package var settledMilliseconds: UInt64
    package var operationCount: Int
    /// The counts of operations by kind and response.
    package var operations: String
    package var disasterCount: Int
    package var simulatedSeconds: UInt64
    package var stepCount: Int
    /// Equal for two runs of a seed that took the same course.
    package var fingerprint: UInt64

    package var description: String {
        "seed \(seed), \(scenario): ready \(readyMilliseconds) ms, \(disasterCount) disasters, "
            + "healed in \(healedMilliseconds) ms, settled in \(settledMilliseconds) ms, "
            + "\(operationCount) operations, \(simulatedSeconds) s, \(stepCount) steps, "
            + "\(String(fingerprint, radix: 16))\n  \(operations)"
    }
}

/// An invariant that a simulation run violated, with what is needed to replay it.
package struct InvariantViolation: Error, Sendable, CustomStringConvertible {
    package var seed: UInt64
    package var scenario: String
    package var milliseconds: UInt64
    package var text: String
    /// The faults and other events that preceded it.
    package var eventLog: [String]

    package var description: String {
        "seed \(seed), \(scenario), \(milliseconds) ms: \(text)\n"
            + eventLog.map { "  \($0)\n" }.joined()
    }
}

extension SeededRandom {
    /// The next random number, which depends on how many were drawn before.
    package var fingerprint: UInt64 {
        var copy = self
        return copy.next()
    }
}
