import Foundation
import Testing

@testable import Benchmark

@Suite struct ProcessUsageTests {
    @Test func `CPU time is unknown if a process exits during the measurement`() throws {
        let (process, input) = (Process(), Pipe())
        process.executableURL = URL(fileURLWithPath: "/bin/cat")
        process.standardInput = input
        try process.run()
        let pids = [getpid(), process.processIdentifier]
        let before = ProcessUsage.cpuMilliseconds(of: pids)
        #expect(before.count == 2)
        #expect(try #require(ProcessUsage.cpuMilliseconds(since: before)) >= 0)

        kill(process.processIdentifier, SIGKILL)
        process.waitUntilExit()
        #expect(ProcessUsage.cpuMilliseconds(since: before) == nil)
        let next = ProcessUsage.cpuMilliseconds(of: pids)
        #expect(try #require(ProcessUsage.cpuMilliseconds(since: next)) >= 0)
    }

    @Test func `CPU time is unknown without processes`() {
        #expect(ProcessUsage.cpuMilliseconds(since: [:]) == nil)
    }
}
