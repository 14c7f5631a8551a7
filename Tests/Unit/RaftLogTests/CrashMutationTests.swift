import Core
import Simulation
import Testing

#if DST_MUTATIONS
    /// The crash point tests must detect each mutation. A mutation is active in the whole process,
    /// so no other test may run concurrently.
    @Suite(.serialized) struct CrashMutationTests {
        @Test(arguments: KnownMutation.Crashes.raftLog)
        func `the crash tests detect each mutation`(mutation: Mutation) throws {
            Mutation.activate(mutation)
            defer { Mutation.activate(nil) }
            for workload in CrashPointTests.workloads.keys.sorted() {
                do {
                    if try !CrashPointTests.check(workload).violations.isEmpty { return }
                } catch {
                    return
                }
            }
            Issue.record("\(mutation)")
        }
    }
#endif
