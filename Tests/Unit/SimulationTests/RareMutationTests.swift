import Core
import Foundation
import Simulation
import Testing

#if DST_MUTATIONS
    /// Simulation rarely or never detects these mutations, mostly because a second defence masks
    /// them. Each must make a test of its own module fail.
    @Suite(.serialized) struct RareMutationTests {
        /// The test runs in its own process, which is killed at the first failure, because a
        /// mutation may make it crash or hang.
        @Test(arguments: Mutation.allCases.filter { KnownMutation.unitTests[$0] != nil })
        func `a mutation fails its unit test`(mutation: Mutation) throws {
            let (process, pipe) = (Process(), Pipe())
            process.executableURL = URL(filePath: CommandLine.arguments[0])
            process.arguments = [
                "--testing-library", "swift-testing", "--filter",
                try #require(KnownMutation.unitTests[mutation]),
            ]
            process.environment = ProcessInfo.processInfo.environment
                .merging([Mutation.variable: mutation.rawValue]) { $1 }
            (process.standardOutput, process.standardError) = (pipe, pipe)
            try process.run()
            var output = ""
            var isNoticed = false
            while !isNoticed, case let piece = pipe.fileHandleForReading.availableData,
                !piece.isEmpty
            {
                output += String(decoding: piece, as: UTF8.self)
                isNoticed = ["recorded an issue", "Precondition failed", "Assertion failed"]
                    .contains(where: output.contains)
            }
            if process.isRunning { kill(process.processIdentifier, SIGKILL) }
            process.waitUntilExit()
            #expect(isNoticed, "\(output)")
        }
    }
#endif
