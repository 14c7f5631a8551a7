import ClusterView
import Core
import Messages
import ObjectStore
import Testing

@testable import AdminServer
@testable import Access
@testable import Gateway

struct RefusalHistoryTests {
    private var history = RefusalHistory()

    private mutating func refuse(
        _ error: ObjectStoreError, bucket: String = "b", at seconds: UInt64...
    ) {
        guard let (cause, reason) = RefusalCause.of(error, bucket: bucket) else { return }
        for second in seconds {
            history.record(cause, reason: reason, at: MonotonicTime(milliseconds: second * 1000))
        }
    }

    private func report(at second: UInt64) -> (problems: [String], notes: [String]) {
        var history = history
        return history.report(at: MonotonicTime(milliseconds: second * 1000))
    }

    @Test mutating func `refusals are a problem only while they continue`() {
        refuse(.slowDown(.memoryInUse), at: 0, 100, 105)
        #expect(report(at: 105).problems.isEmpty && report(at: 105).notes.count == 1)
        refuse(.slowDown(.memoryInUse), at: 110)
        #expect(report(at: 111).problems.first?.contains("Raise GATEWAY_MEMORY") == true)
        #expect(report(at: 130).problems.isEmpty)
        #expect(
            report(at: 130).notes.first?.hasPrefix("refused requests: 4, the last 20 s") == true)
        #expect(report(at: 711).notes.isEmpty)
    }

    @Test mutating func `any other reason is reported, unless an outage explains it`() {
        refuse(.noSuchKey, at: 0)
        refuse(.slowDown("no write quorum for a chunk"), at: 0, 10)
        #expect(report(at: 10).problems.first?.contains("no write quorum") == true)
        history.endSeries(of: .peers)
        #expect(report(at: 10).problems.isEmpty && report(at: 10).notes.count == 1)
    }

    @Test mutating func `the newest quotas are notes, and displace no other cause`() {
        refuse(.slowDown(.clockAhead), at: 0)
        for second in 1...UInt64(12) {
            refuse(.quotaExceeded(""), bucket: "b\(second)", at: second)
        }
        let (problems, notes) = report(at: 12)
        #expect(problems.count == 1 && notes.count == 8)
        #expect(notes.contains { $0.contains("bucket b12 ") })
    }

    @Test func `an unreadable document is a problem until it is replaced`() {
        let documents = UnreadableDocuments()
        documents.add(.policy, of: .bucket("b"), at: DocumentVersion(timeline: 0, revision: 5))
        for (revision, count) in [(UInt64(5), 1), (6, 0)] {
            var state = ClusterState()
            let isApplied = state.apply(
                ProtoChanges.with {
                    $0.revision = revision
                    $0.buckets = [
                        .with { ($0.id, $0.name, $0.documentsRevision) = (1, "b", revision) }
                    ]
                })
            #expect(isApplied && documents.problems(in: state).count == count)
        }
    }

    @Test func `a fence in the future is a note`() {
        func notes(_ seconds: UInt32...) -> [String] {
            let reply = ProtoStatusReply.with {
                $0.groups = seconds.map { ahead in
                    .with { ($0.objectCount, $0.fenceAheadS) = (0, ahead) }
                }
            }
            return WriteBlockers.notes(
                ClusterSurvey([reply], watched: ClusterState(), isFresh: true))
        }
        #expect(notes(590, 591).first?.contains("sweep fence 10 min in the future") == true)
        #expect(notes(590, 0).isEmpty)
    }
}
