import Testing

@testable import Coordinator

struct ReplicaContentsTests {
    /// Each entry is a term and a command; 0 is an entry without one.
    private func log(after base: (UInt64, UInt64) = (0, 0), _ entries: (UInt64, UInt32)...)
        -> ReplicaContents.History
    {
        .init(
            baseIndex: base.0, baseTerm: base.1,
            entries: entries.map { .init(term: $0, command: $1 == 0 ? nil : $1) })
    }

    @Test func `elections of an outdated replica do not make it newer`() {
        let (current, outdated) = (log((1, 7), (2, 0), (2, 8)), log((1, 7), (3, 0), (4, 0), (5, 0)))
        #expect(current.contains(outdated) && !outdated.contains(current))
    }

    @Test func `diverged histories do not contain each other, even with equal terms`() {
        let (one, other) = (log((1, 7), (2, 8), (2, 9)), log((1, 7), (2, 5)))
        #expect(!one.contains(other) && !other.contains(one))
    }

    @Test func `equal terms do not prove a common history across a rollback`() {
        var (rolledBack, original) = (log(after: (3, 2), (2, 9)), log(after: (3, 2)))
        (rolledBack.timeline, original.timeline) = (7, 0)
        #expect(!rolledBack.contains(original))
    }

    @Test func `a truncated log is compared only where the two logs overlap`() {
        let long = log(after: (2, 1), (1, 9), (1, 10))
        #expect(long.contains(log((1, 7), (1, 8), (1, 9))))
        #expect(!long.contains(log((1, 7), (3, 8))))
        #expect(!long.contains(log((1, 7))))
        #expect(long.contains(log()))
    }
}
