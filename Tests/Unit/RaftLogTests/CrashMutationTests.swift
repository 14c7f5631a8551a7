import Core
import Simulation
import Testing

#if DST_MUTATIONS
    /// Bugs that are built in must be noticed where the power may go at any point. One bug is on in
    /// the whole process, so no other test may run beside these.
    @Suite(.serialized) struct CrashMutationTests {
        @Test(arguments: KnownMutation.Crashes.raftLog)
        func `a bug that is built in is noticed`(mutation: Mutation) throws {
            Mutation.activate(mutation)
            defer { Mutation.activate(nil) }
            for workload in CrashPointTests.workloads.keys.sorted() {
                do {
                    if try !CrashPointTests.check(workload).wrong.isEmpty { return }
                } catch {
                    return
                }
            }
            Issue.record("\(mutation)")
        }
    }
#endif
