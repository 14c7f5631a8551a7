import Core
import Foundation
import Logging
import Messages
import NIOCore
import NIOPosix
import Testing
import Wire

@testable import Coordinator
@testable import RaftGroups

@Suite(.timeLimit(.minutes(2))) struct CatalogueAccessTests {
    private func roles(_ check: (NodeRole) throws -> Void) -> Set<NodeRole> {
        Set(NodeRole.allCases.filter { (try? check($0)) != nil })
    }

    private func senders(command: Data, range: UInt32) -> Set<NodeRole> {
        let request = ProtoProposeRequest.with { ($0.range, $0.command) = (range, command) }
        return roles { try CatalogueAccess.check(request, from: $0) }
    }

    private func senders(query: Data, range: UInt32) -> Set<NodeRole> {
        let request = ProtoQueryRequest.with { ($0.range, $0.query) = (range, query) }
        return roles { try CatalogueAccess.check(request, from: $0) }
    }

    private func senders(system kind: ProtoSystemCommand.OneOf_Kind) throws -> Set<NodeRole> {
        senders(command: try ProtoSystemCommand.with { $0.kind = kind }.serializedData(), range: 0)
    }

    private func senders(range kind: ProtoRangeCommand.OneOf_Kind) throws -> Set<NodeRole> {
        senders(command: try ProtoRangeCommand.with { $0.kind = kind }.serializedData(), range: 1)
    }

    @Test func `gateways administer buckets, keys and tokens, and never the cluster map`() throws {
        let administration: [ProtoSystemCommand.OneOf_Kind] = [
            .createBucket(.init()), .putAccessKey(.init()), .setAccessKeyEnabled(.init()),
            .deleteAccessKey(.init()), .putJoinToken(.init()), .revokeJoinToken(.init()),
            .setMembership(.with { $0.membership = .draining }),
            .setMembership(.with { $0.membership = .member }),
            .setMembership(.with { $0.membership = .left }), .setHold(.init()),
            .releaseHold(.init()), .beginBackup(.init()), .endBackupSchedule(.init()),
            .controlConversion(.init()), .changeIam(.init()), .createUser(.init()),
            .setUserEnabled(.init()),
            .deleteUser(.init()),
            .createAccessKey(.init()), .changeBucketDocuments(.init()), .changeRestore(.init()),
            .setPublicAccessBlocked(.init()), .setDefaultOwnership(.init()),
            .raiseReplication(.init()), .setAccountLimits(.init()), .putMigration(.init()),
            .acquireMigration(.init()), .recordMigration(.init()), .markMigrationBucket(.init()),
        ]
        for kind in administration { #expect(try senders(system: kind) == [.gateway], "\(kind)") }
        #expect(try senders(system: .deleteBucket(.init())) == [.gateway, .coordinator])
        let ofLeader: [ProtoSystemCommand.OneOf_Kind] = [
            .finishReplication(.init()),
            .initialize(.init()), .putNode(.init()), .changePartitions(.init()),
            .raiseFeatureVersion(.init()), .setMembership(.with { $0.membership = .lost }),
            .beginTimeline(.init()),
        ]
        for kind in ofLeader { #expect(try senders(system: kind).isEmpty, "\(kind)") }
    }

    @Test func `gateways change objects, and no peer changes the work queues`() throws {
        let objects: [ProtoRangeCommand.OneOf_Kind] = [
            .putObject(.init()), .deleteObjects(.init()), .replaceHead(.init()),
            .createUpload(.init()), .putPart(.init()), .completeUpload(.init()),
            .abortUpload(.init()), .fenceBucket(.init()), .confirmFence(.init()),
            .pinGarbage(.init()), .setObjectAccess(.init()), .setQuota(.init()),
            .setVersioning(.init()), .setObjectLock(.init()), .deleteVersions(.init()),
            .updateVersion(.init()), .setConversionPolicy(.init()), .swapChunk(.init()),
            .advanceConversion(.init()),
        ]
        for kind in objects { #expect(try senders(range: kind) == [.gateway], "\(kind)") }
        let ofLeader: [ProtoRangeCommand.OneOf_Kind] = [
            .garbageDone(.init()), .garbagePartsDone(.init()), .repairDone(.init()),
            .raiseSweepFence(.init()), .unpinGarbage(.init()), .countUsage(.init()),
            .expireVersions(.init()),
        ]
        #expect(try senders(range: .raiseFeatureVersion(.init())) == [.coordinator])
        for kind in ofLeader { #expect(try senders(range: kind).isEmpty, "\(kind)") }
    }

    @Test func `each query is open to the role that sends it`() throws {
        let system: [(ProtoSystemQuery.OneOf_Kind, Set<NodeRole>)] = [
            (.getBucket(.init()), [.gateway]), (.listBuckets(.init()), [.gateway]),
            (.listJoinTokens(.init()), [.gateway]), (.getChanges(.init()), [.coordinator]),
            (.getJoinToken(.init()), []), (.getDocuments(.init()), [.gateway, .coordinator]),
        ]
        for (kind, expected) in system {
            let query = try ProtoSystemQuery.with { $0.kind = kind }.serializedData()
            #expect(senders(query: query, range: 0) == expected, "\(kind)")
        }
        let ofGateways: [ProtoRangeQuery.OneOf_Kind] = [
            .getObject(.init()), .listObjects(.init()), .getUpload(.init()), .listParts(.init()),
            .readParts(.init()), .listUploads(.init()), .usage(.init()), .walk(.init()),
            .listDamaged(.init()), .getBucketUsage(.init()), .checkQuota(.init()),
            .getBucketSettings(.init()), .listVersions(.init()), .getConversionQueue(.init()),
            .walkConversion(.init()), .getCensus(.init()),
        ]
        let ofLeader: [ProtoRangeQuery.OneOf_Kind] = [
            .listGarbage(.init()), .listRepairs(.init()), .listFences(.init()),
            .findQueued(.init()),
            .findUnreferenced(.init()), .listStaleUploads(.init()),
        ]
        for kind in ofGateways + ofLeader {
            let query = try ProtoRangeQuery.with { $0.kind = kind }.serializedData()
            let expected: Set<NodeRole> = ofGateways.contains(kind) ? [.gateway] : []
            #expect(senders(query: query, range: 1) == expected, "\(kind)")
        }
    }

    @Test func `access is checked on the command as the state machine would decode it`() throws {
        let allowed = try ProtoRangeCommand.with { $0.putObject = .init() }.serializedData()
        let refused = try ProtoRangeCommand.with { $0.raiseSweepFence.beforeS = 9 }.serializedData()
        // Of two kinds in one message, the last counts.
        #expect(senders(command: allowed + refused, range: 1).isEmpty)
        // In the system range the same field number initializes the cluster.
        #expect(senders(command: allowed, range: 0).isEmpty)
        #expect(senders(command: Data(), range: 1).isEmpty)
        #expect(senders(command: Data([0xff]), range: 1).isEmpty)
    }

    @Test func `a coordinator refuses a request before its Raft groups see it`() async throws {
        let cluster = try TestCluster(count: 1, founderCount: 1)
        var routes = WireRoutes()
        try await cluster.start(cluster.founders[0]).addRoutes(to: &routes)
        // No such range exists, so that is the status of every request that is let through.
        let range: UInt32 = 7
        try await withGateway(of: routes) { pool, coordinator in
            func outcome(_ method: Wire.Method, _ request: ByteBuffer) async -> String {
                do {
                    let reply = try await pool.call(
                        method, to: coordinator, request, deadline: .now() + .seconds(60))
                    return reply.decoded(as: ProtoProposeReply.self)?.status == .noSuchRange
                        ? "let through" : "unexpected reply"
                } catch {
                    return "\(error)"
                }
            }
            func propose(_ kind: ProtoRangeCommand.OneOf_Kind) async throws -> String {
                let command = try ProtoRangeCommand.with { $0.kind = kind }.serializedData()
                let request = ProtoProposeRequest.with { ($0.range, $0.command) = (range, command) }
                return await outcome(.propose, ByteBuffer(message: request))
            }
            func query(_ kind: ProtoRangeQuery.OneOf_Kind) async throws -> String {
                let query = try ProtoRangeQuery.with { $0.kind = kind }.serializedData()
                let request = ProtoQueryRequest.with { ($0.range, $0.query) = (range, query) }
                return await outcome(.query, ByteBuffer(message: request))
            }
            let outcomes = [
                try await propose(.putObject(.init())), try await query(.getObject(.init())),
                try await propose(.raiseSweepFence(.init())), try await query(.listFences(.init())),
            ]
            #expect(outcomes.prefix(2) == ["let through", "let through"])
            #expect(outcomes.suffix(2).allSatisfy { $0.contains("forbidden") }, "\(outcomes)")
        }
        await cluster.end()
    }

    /// Serves `routes` on loopback, and gives `body` a gateway's connection pool.
    private func withGateway(
        of routes: WireRoutes, _ body: (WirePool, _ coordinator: NodeID) async throws -> Void
    ) async throws {
        func certificates(_ number: UInt64, _ role: NodeRole) throws -> NodeCertificates {
            try NodeCertificates(
                identity: PeerIdentity(node: NodeID(high: 0, low: number), role: role),
                secrets: [[UInt8](repeating: 7, count: 32)])
        }
        let (group, cluster) = (MultiThreadedEventLoopGroup.singleton, ClusterID(high: 0, low: 9))
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let server = WireServer(
            certificates: try certificates(1, .coordinator), routes: routes, logger: logger,
            cluster: { cluster })
        var listening = PortListener.Configuration(
            address: "127.0.0.1:0", group: group, logger: logger)
        listening.wire = server
        let port = try await PortListener.bind(listening)
        let address = "127.0.0.1:\(port.port)"
        let pool = WirePool(
            WirePool.Configuration(
                certificates: try certificates(2, .gateway), group: group, logger: logger,
                cluster: { cluster }, addressOf: { _ in address }))
        try await body(pool, NodeID(high: 0, low: 1))
        await pool.shutdown()
        await port.close()
        await server.shutdown(deadline: .now())
    }
}
