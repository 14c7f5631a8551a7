import AdminAPI
import ClusterView
import Core
import Foundation
import Messages
import S3
import Synchronization
import Testing

@testable import AdminServer
@testable import Access
@testable import Gateway

@Suite struct AdminTests {
    @Test func `an access key's secret is encrypted for the cluster and decrypted again`() throws {
        let secrets = [[UInt8](repeating: 1, count: 32), [UInt8](repeating: 2, count: 32)]
        let old = AccessKeys(
            root: nil, secretEncryptionKeys: { AccessKeyEncryption.keys(of: [secrets[1]]) })
        let new = AccessKeys(
            root: nil, secretEncryptionKeys: { AccessKeyEncryption.keys(of: secrets) })
        var key = ProtoAccessKey()
        key.id = "A"
        key.isEnabled = true
        key.encryptedSecret = try #require(
            old.encrypt(secret: "word", id: "A", nonce: [UInt8](repeating: 3, count: 12)))
        new.update(["A": key])
        #expect(new.entry("A")?.secret == "word")
        // Under another name the seal does not open.
        key.id = "B"
        new.update(["B": key])
        #expect(new.entry("B") == nil && new.entry("A") == nil)
        AccessKeys(root: nil, secretEncryptionKeys: { [] }).update(["A": key])
    }

    @Test func `an access key is re-encrypted so that the older cluster secret can be retired`()
        throws
    {
        let (old, new) = ([UInt8](repeating: 1, count: 32), [UInt8](repeating: 2, count: 32))
        func keys(_ secrets: [UInt8]...) -> AccessKeys {
            AccessKeys(root: nil, secretEncryptionKeys: { AccessKeyEncryption.keys(of: secrets) })
        }
        let nonce = [UInt8](repeating: 3, count: 12)
        var key = ProtoAccessKey()
        key.id = "A"
        key.label = "backup"
        key.encryptedSecret = try #require(keys(old).encrypt(secret: "word", id: "A", nonce: nonce))
        var recent = key
        recent.id = "B"
        recent.encryptedSecret = try #require(
            keys(new).encrypt(secret: "ward", id: "B", nonce: nonce))
        let both = keys(new, old)
        both.update(["A": key, "B": recent])
        let (resealed, unreadable) = both.resealed()
        #expect(resealed.map(\.id) == ["A"] && unreadable.isEmpty)
        #expect(resealed.first?.label == "backup")
        let after = keys(new)
        after.update(["A": key])
        #expect(after.entry("A") == nil)
        #expect(after.resealed().unreadable == ["A"])
        after.update(["A": try #require(resealed.first)])
        #expect(after.entry("A")?.secret == "word")
    }

    @Test func `an access key is usable as soon as its decryption key is available`() throws {
        let encrypts = AccessKeyEncryption.keys(of: [[UInt8](repeating: 1, count: 32)])
        let known = Mutex<[[UInt8]]>([])
        let keys = AccessKeys(root: nil, secretEncryptionKeys: { known.withLock { $0 } })
        var key = ProtoAccessKey()
        key.id = "A"
        key.encryptedSecret = try #require(
            AccessKeys(root: nil, secretEncryptionKeys: { encrypts }).encrypt(
                secret: "word", id: "A", nonce: [UInt8](repeating: 3, count: 12)))
        keys.update(["A": key])
        #expect(keys.entry("A") == nil)
        key.isEnabled = true
        keys.update(["A": key])
        #expect(keys.problem?.contains("another CLUSTER_SECRET, such as A") == true)
        known.withLock { $0 = encrypts }
        #expect(keys.problem == nil)
        #expect(keys.entry("A")?.secret == "word")
    }

    @Test func `only the root key can use the admin API`() async throws {
        try await GatewayFixture.with { fixture in
            var key = ProtoAccessKey()
            key.id = "USERKEY"
            key.isEnabled = true
            key.encryptedSecret = try #require(
                fixture.keys.encrypt(
                    secret: "word", id: key.id, nonce: [UInt8](repeating: 3, count: 12)))
            fixture.keys.update([key.id: key])
            let user = SigV4Signer(accessKey: key.id, secret: "word", region: "eu-test-1")
            #expect(try await fixture.send("GET", "/", signer: user).status == 200)
            let refused = try await fixture.send("GET", adminAPI.keys.list.target, signer: user)
            #expect(refused.status == 403 && refused.code == "AccessDenied")
            let list = try await fixture.send("GET", adminAPI.keys.list.target)
            #expect(list.status == 200 && list.text == #"{"keys":[]}"#)
            #expect(try await fixture.send("GET", adminAPI.cluster.status.target).status == 200)
            let resealed = try await fixture.send("POST", adminAPI.keys.reseal.target)
            #expect(resealed.status == 200 && resealed.text == #"{"count":0,"unreadable":[]}"#)
            #expect(try await fixture.send("GET", "/-/admin/v1/nothing").status == 405)
            key.isEnabled = false
            fixture.keys.update([key.id: key])
            let disabled = try await fixture.send("GET", "/", signer: user)
            #expect(disabled.status == 403 && disabled.code == "AccessDenied")
        }
    }

    @Test func `a status report shows the leaders and the problems`() {
        var reply = ProtoStatusReply()
        reply.isSystemLeader = true
        reply.partitionsMoving = 3
        var group = ProtoGroupStatus()
        group.term = 4
        group.leader = Data(NodeID(high: 1, low: 2).bytes)
        var older = group
        older.term = 3
        older.leader = Data()
        reply.groups = [older]
        var other = ProtoStatusReply()
        other.groups = [group]
        let report = StatusReport.make([reply, other], state: ClusterState(), isFresh: false)
        #expect(report.ranges.map(\.name) == ["system"] && report.ranges[0].term == 4)
        #expect(report.ranges[0].leader == "\(NodeID(high: 1, low: 2))")
        #expect(report.partitions.moving == 3)
        #expect(report.problems.count == 1)
    }

    @Test func `a status report lists missing copies once their repair is overdue`() {
        var group = ProtoGroupStatus()
        group.range = 1
        group.missingCopies = 7
        group.missingS = 2
        var reply = ProtoStatusReply()
        reply.isSystemLeader = true
        reply.groups = [group]
        let soon = StatusReport.make([reply], state: ClusterState(), isFresh: true)
        #expect(soon.partitions.missingCopies == 7 && soon.problems.isEmpty)
        reply.groups[0].missingS = 600
        let late = StatusReport.make([reply], state: ClusterState(), isFresh: true)
        #expect(late.problems.count == 1)
        #expect(late.problems.first?.hasPrefix("7 copies of chunks are missing") == true)
    }

    @Test func `a status report lists storage nodes that are nearly full`() {
        var state = ClusterState()
        let isTaken = state.apply(
            .with { changes in
                changes.revision = 1
                changes.nodes = (1...UInt64(3)).map { number in
                    .with {
                        $0.id = NodeID(high: 0, low: number).data
                        $0.role = .storage
                        $0.name = "s\(number)"
                        $0.membership = .member
                    }
                }
            })
        #expect(isTaken)
        func report(_ freeGigabytes: [UInt64]) -> ClusterReport {
            var reply = ProtoStatusReply()
            reply.isSystemLeader = true
            reply.liveness = freeGigabytes.enumerated().map { index, free in
                .with {
                    $0.node = NodeID(high: 0, low: UInt64(index + 1)).data
                    $0.state = .up
                    $0.isReported = true
                    $0.usedBytes = (100 - free) << 30
                    $0.freeBytes = free << 30
                }
            }
            return StatusReport.make([reply], state: state, isFresh: true)
        }
        let one = report([50, 2, 50])
        #expect(one.nodes.map(\.problems.count) == [0, 1, 0] && one.problems.isEmpty)
        let all = report([8, 8, 8])
        #expect(all.nodes.allSatisfy { $0.problems.isEmpty } && all.problems.count == 1)
    }

    @Test func `limits agree with each other`() { GatewayLimits.check() }
}
