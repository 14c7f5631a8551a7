import NIOCore
import NIOPosix
import Synchronization
import Testing

@testable import Coordinator
@testable import RaftGroups

@Suite(.timeLimit(.minutes(2))) struct LookupBatcherTests {
    /// Stands in for the reader threads and the callers.
    private final class Bench: Sendable {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let jobs = Mutex<[@Sendable () -> Void]>([])
        let outcomes = Mutex<[Int: ConsensusOutcome]>([:])

        func batcher() -> LookupBatcher<Int> {
            LookupBatcher {
                $0.map { .done([UInt8($0 % 256)]) }
            } offer: { job in
                self.jobs.withLock { $0.append(job) }
                return true
            }
        }

        /// Adds the look-ups in one turn of the loop, and waits for what that has scheduled.
        func add(_ numbers: Range<Int>, to batcher: LookupBatcher<Int>) async throws {
            try await loop.submit {
                for number in numbers {
                    batcher.add(
                        number, on: self.loop,
                        done: { outcome in self.outcomes.withLock { $0[number] = outcome } })
                }
            }.get()
            try await loop.submit {}.get()
        }

        /// - Returns: How many jobs ran.
        func runJobs() async throws -> Int {
            let taken = jobs.withLock { jobs in
                defer { jobs = [] }
                return jobs
            }
            for job in taken { job() }
            try await loop.submit {}.get()
            return taken.count
        }

        var responses: [Int: ConsensusOutcome] { outcomes.withLock { $0 } }
    }

    @Test(arguments: [(1, 1), (32, 1), (33, 2), (70, 3)])
    func `look-ups of one event loop turn share jobs and get their own results`(
        count: Int, jobs: Int
    ) async throws {
        let bench = Bench()
        try await bench.add(0..<count, to: bench.batcher())
        #expect(try await bench.runJobs() == jobs)
        for number in 0..<count { #expect(bench.responses[number] == .done([UInt8(number)])) }
    }

    @Test func `look-ups beyond the limit are refused until others finish`() async throws {
        let (bench, limit) = (Bench(), RaftHostLimits.readerJobsMax)
        let batcher = bench.batcher()
        try await bench.add(0..<limit + 1, to: batcher)
        #expect(bench.responses == [limit: .overloaded])
        _ = try await bench.runJobs()
        try await bench.add(limit..<limit + 1, to: batcher)
        #expect(try await bench.runJobs() == 1)
        #expect(bench.responses[limit] == .done([UInt8(limit % 256)]))
    }

    @Test func `a refused job refuses each of its look-ups`() async throws {
        let bench = Bench()
        try await bench.add(0..<2, to: LookupBatcher(read: { _ in [] }, offer: { _ in false }))
        #expect(bench.responses == [0: .overloaded, 1: .overloaded])
    }
}
