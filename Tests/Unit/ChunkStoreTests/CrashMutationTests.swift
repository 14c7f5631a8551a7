import Core
import Simulation
import Testing

#if DST_MUTATIONS
    /// Random power cuts must detect each mutation. A mutation is active in the whole process, so
    /// no other test may run concurrently.
    @Suite(.serialized) struct CrashMutationTests {
        private static let seeds: Range<UInt64> = 0..<200

        @Test(arguments: KnownMutation.Crashes.chunkStore)
        func `the crash tests detect each mutation`(mutation: Mutation) async throws {
            #expect(await Self.isDetected(mutation), "\(mutation)")
        }

        private static func isDetected(_ mutation: Mutation) async -> Bool {
            Mutation.activate(mutation)
            defer { Mutation.activate(nil) }
            for seed in seeds {
                do {
                    var workload = try CrashWorkload(seed: seed, hasBursts: seed % 2 == 1)
                    if try await !workload.run(steps: 70).isEmpty { return true }
                } catch {
                    return true
                }
            }
            return false
        }
    }
#endif
