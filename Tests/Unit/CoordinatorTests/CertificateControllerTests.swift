import ClusterView
import Core
import Foundation
import Logging
import Messages
import NIOPosix
import Synchronization
import Testing
import Wire

/// Certificate renewal by a node without the cluster secret, over real sockets.
@Suite(.timeLimit(.minutes(2))) struct CertificateControllerTests {
    private static let cluster = ClusterID(high: 1, low: 2)
    private let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
    private let clocks = AheadClocks()

    @Test func `a certificate is renewed by coordinators that discovery does not return`()
        async throws
    {
        let coordinator = PeerIdentity(node: NodeID(high: 0, low: 1), role: .coordinator)
        let issuer = try NodeCertificates(
            identity: coordinator, secrets: [[UInt8](repeating: 42, count: 32)], clocks: clocks)
        let listener = try await listen(as: issuer)
        let certificates = NodeCertificates(
            joining: PeerIdentity(node: NodeID(high: 0, low: 2), role: .storage), clocks: clocks)
        try certificates.install(try credential(of: certificates.identity, by: issuer))
        let addresses = AddressBook()
        let known = ProtoNode.with {
            $0.id = coordinator.node.data
            $0.role = .coordinator
            $0.address = "127.0.0.1:\(listener.port)"
            $0.membership = .member
        }
        addresses.set([try #require(ClusterState.Node(known))])

        clocks.advance(hours: 13)
        #expect(certificates.isDue)
        let path = FileManager.default.temporaryDirectory.path + "/certificate-\(UUID()).json"
        defer { try? FileManager.default.removeItem(atPath: path) }
        let controller = CertificateController(
            .init(nodeName: "s1", token: nil, file: CredentialFile(path: path)),
            certificates: certificates,
            client: EnrolmentClient(group: MultiThreadedEventLoopGroup.singleton, clocks: clocks),
            addresses: addresses, clocks: clocks, logger: logger, seeds: { ["127.0.0.1:1"] })
        let running = Task { await controller.run() }
        while certificates.isDue { try await Task.sleep(for: .milliseconds(5)) }
        running.cancel()
        await running.value
        await listener.close()
    }

    /// Peers would accept the new certificate only hours later, and the old one would be gone.
    @Test func `a certificate from an issuer whose clock is ahead does not replace a valid one`()
        async throws
    {
        let coordinator = PeerIdentity(node: NodeID(high: 0, low: 1), role: .coordinator)
        let secrets = [[UInt8](repeating: 42, count: 32)]
        let certificates = NodeCertificates(
            joining: PeerIdentity(node: NodeID(high: 0, low: 2), role: .storage), clocks: clocks)
        try certificates.install(
            try credential(
                of: certificates.identity,
                by: NodeCertificates(identity: coordinator, secrets: secrets, clocks: clocks)))
        let former = certificates.credential
        // Its own certificate is from before its clock went wrong.
        let ahead = AheadClocks()
        ahead.advance(hours: 11)
        let issuer = try NodeCertificates(
            identity: coordinator, secrets: secrets, clocks: ahead)
        clocks.advance(hours: 13)
        ahead.advance(hours: 7)
        let asked = Atomic(0)
        let listener = try await listen(as: issuer) { asked.add(1, ordering: .relaxed) }
        let path = FileManager.default.temporaryDirectory.path + "/certificate-\(UUID()).json"
        let address = "127.0.0.1:\(listener.port)"
        let controller = CertificateController(
            .init(nodeName: "s1", token: nil, file: CredentialFile(path: path)),
            certificates: certificates,
            client: EnrolmentClient(group: MultiThreadedEventLoopGroup.singleton, clocks: clocks),
            addresses: AddressBook(), clocks: clocks, logger: logger, seeds: { [address] })
        let running = Task { await controller.run() }
        // The second request shows that the first response has been processed.
        while asked.load(ordering: .relaxed) < 2 { try await Task.sleep(for: .milliseconds(5)) }
        running.cancel()
        await running.value
        await listener.close()
        #expect(certificates.credential == former)
        #expect(!FileManager.default.fileExists(atPath: path))
    }

    /// Starts a listener at which `issuer` grants every certificate request.
    private func listen(
        as issuer: NodeCertificates, onRequest: @escaping @Sendable () -> Void = {}
    ) async throws -> PortListener {
        let enrolment = EnrolmentServer(certificates: issuer, logger: logger)
        enrolment.serve { request in
            onRequest()
            do {
                return try issuer.reply(
                    to: try EnrolmentClaim(request), cluster: Self.cluster, secretEncryptionKeys: []
                )
            } catch {
                return .with { $0.refusal = "\(error)" }
            }
        }
        var listening = PortListener.Configuration(
            address: "127.0.0.1:0", group: MultiThreadedEventLoopGroup.singleton, logger: logger)
        listening.enrolment = enrolment
        return try await PortListener.bind(listening)
    }

    private func credential(
        of node: PeerIdentity, by issuer: NodeCertificates
    ) throws -> Credential {
        let key = try EnrolmentKey()
        let request = ProtoCertificateRequest.with {
            $0.node = node.node.data
            $0.role = .storage
            $0.signingRequest = Data(key.signingRequest)
        }
        let reply = try issuer.reply(
            to: try EnrolmentClaim(request), cluster: Self.cluster, secretEncryptionKeys: [])
        return Credential(
            key: key.bytes, certificate: Array(reply.certificate),
            authorities: reply.authorities.map { Array($0) }, cluster: Self.cluster, sealKeys: [])
    }
}

/// The system clocks, with a wall clock that the test can advance.
private final class AheadClocks: Clocks {
    private let hours = Atomic<Int64>(0)
    private let system = SystemClocks()

    var wall: WallTime {
        WallTime(
            milliseconds: system.wall.milliseconds + hours.load(ordering: .relaxed) * 3600_000)
    }
    var monotonic: MonotonicTime { system.monotonic }
    func advance(hours count: Int64) { hours.add(count, ordering: .relaxed) }
}
