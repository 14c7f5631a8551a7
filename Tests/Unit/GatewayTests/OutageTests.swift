import AdminAPI
import ClusterView
import Core
import Foundation
import Messages
import S3
import Testing

@testable import AdminServer
@testable import Gateway

/// What a gateway reports and serves while it has no contact with a leader.
@Suite struct OutageTests {
    private static func id(_ number: UInt64) -> Data { NodeID(high: 0, low: number).data }

    /// Coordinators c1 to c3, and storage node s4.
    private let changes = ProtoChanges.with { changes in
        changes.revision = 5
        changes.featureVersion = UInt32(FeatureVersion.current)
        changes.nodes = (1...UInt64(4)).map { number in
            .with {
                $0.id = id(number)
                $0.role = number < 4 ? .coordinator : .storage
                $0.name = (number < 4 ? "c" : "s") + "\(number)"
                $0.address = "host\(number):9000"
                $0.membership = .member
                $0.featureVersionMax = number == 4 ? 0 : UInt32(FeatureVersion.current)
            }
        }
    }

    private func reply(from number: UInt64, leader: UInt64? = nil) -> ProtoStatusReply {
        .with { reply in
            reply.node = Self.id(number)
            reply.isSystemLeader = number == leader
            reply.state = changes
            reply.groups = [
                .with {
                    $0.voters = [1, 2, 3].map(Self.id)
                    $0.leader = leader.map(Self.id) ?? Data()
                }
            ]
        }
    }

    private func problems(_ replies: [ProtoStatusReply]) -> String {
        StatusReport.make(replies, state: ClusterState(), isFresh: false).problems
            .joined(separator: "\n")
    }

    @Test func `a gateway without state learns the missing coordinators from a survivor`() {
        let text = problems([reply(from: 1)])
        #expect(text.contains("missing: c2 (host2:9000), c3 (host3:9000)"))
        #expect(text.contains("`dstnode recover` on c1"))
    }

    @Test func `a lost quorum has kinds, and keeps the lines that release 0.5.0 matches`() {
        var report = StatusReport.make([reply(from: 1)], state: ClusterState(), isFresh: false)
        let kinds: [StatusProblem.Kind?] = [
            .noContact, .coordinatorsMissing, .quorumLost, .startCoordinators, .advice,
        ]
        #expect(report.typedProblems.map(\.knownKind) == kinds)
        let beginnings = [
            "this gateway has lost contact", "1 of 3 coordinators answer; missing: c2 (",
            "the quorum is lost", "next: start the missing coordinators", "if their disks",
        ]
        #expect(zip(report.problems, beginnings).allSatisfy { $0.hasPrefix($1) })
        report.diagnose()
        let causes = report.summary.problems
        #expect(causes.map(\.knownKind) == [.machineDown, .machineDown, .quorumLost])
        #expect(causes.map(\.subject) == ["c2", "c3", nil])
        #expect(causes.last?.remedy?.hasPrefix("If their disks are gone") == true)
    }

    @Test func `coordinators from before a restore are reported as superseded`() {
        var survey = ClusterSurvey([], watched: ClusterState(), isFresh: false)
        let node = NodeID(high: 0, low: 1)
        (survey.superseded, survey.addresses) = ([node], [node: "host1:9000"])
        let text = StatusReport.make(survey).problems.joined(separator: "\n")
        #expect(text.contains("before the last restore or recovery: \(node) (host1:9000)"))
    }

    @Test func `recovery is not advised while a quorum may exist`() {
        let partitioned = problems([reply(from: 1, leader: 2)])
        #expect(partitioned.contains("leader, c2 (host2:9000), does not answer"))
        let electing = problems([reply(from: 1), reply(from: 2)])
        #expect(electing.contains("a majority of its voters answers"))
        #expect(!(partitioned + electing).contains("dstnode recover"))
    }

    @Test func `old liveness is not shown as current`() {
        var state = ClusterState()
        let isTaken = state.apply(changes)
        #expect(isTaken)
        state.apply(
            (1...UInt64(4)).map { number in
                ProtoNodeLiveness.with {
                    ($0.node, $0.state, $0.isReported) = (Self.id(number), .up, true)
                }
            })
        var report = StatusReport.make([], state: state, isFresh: false)
        #expect(report.isStale == true)
        #expect(report.nodes.map(\.state) == ["down", "down", "down", "unknown"])
        #expect(report.problems.last?.contains("`dstnode restore`") == true)
        report.diagnose()
        #expect(report.summary.problems.last?.remedy?.contains("`dstnode restore`") == true)
    }

    @Test func `a hold is a problem, with the next step for its cause`() {
        var leader = reply(from: 1, leader: 1)
        leader.state.hold = .with { ($0.isSet, $0.cause, $0.setMs) = (true, .restore, 86_400_000) }
        let text = problems([leader])
        #expect(text.contains("on hold since 1970-01-02T00:00:00Z: the catalogue was restored"))
        #expect(text.contains("`dstnode salvage`"))
        leader.unresolvedRollback = "older than nodes have seen"
        #expect(problems([leader]).hasPrefix("older than nodes have seen"))
        #expect(!problems([leader]).contains("requests are served"))
    }

    @Test func `a stale gateway serves the status report to the root key, and nothing else`()
        async throws
    {
        try await GatewayFixture.with(domain: "s3.test") { fixture in
            var key = ProtoAccessKey()
            key.id = "USERKEY"
            key.isEnabled = true
            key.encryptedSecret = try #require(
                fixture.keys.encrypt(
                    secret: "word", id: key.id, nonce: [UInt8](repeating: 3, count: 12)))
            fixture.keys.update([key.id: key])
            fixture.setFresh(false)
            #expect(try await fixture.send("GET", adminAPI.cluster.status.target).status == 200)
            for id in [key.id, GatewayFixture.rootKey.id, "UNKNOWN"] {
                let signer = SigV4Signer(accessKey: id, secret: "word", region: "eu-test-1")
                #expect(
                    try await fixture.send("GET", adminAPI.cluster.status.target, signer: signer)
                        .status == 503)
            }
            #expect(
                try await fixture.send("GET", adminAPI.cluster.status.target, host: "b.s3.test")
                    .status
                    == 503)
            for (method, path) in [
                ("GET", adminAPI.keys.list.target), ("POST", adminAPI.hold.set.target),
                ("DELETE", adminAPI.hold.set.target),
                ("POST", adminAPI.upgrade.finalize.target), ("GET", "/"),
            ] {
                #expect(try await fixture.send(method, path).status == 503)
            }
        }
    }
}
