import Core
import Messages
import NIOCore
import NIOPosix
import NIOSSL
import NIOTLS
import Synchronization
import X509

/// Requests a certificate from a coordinator's ``EnrolmentServer``, for a node that has a join
/// token instead of `CLUSTER_SECRET`. Each request uses a new TLS connection.
package struct EnrolmentClient: Sendable {
    private let group: any EventLoopGroup
    private let clocks: any Clocks

    package init(group: any EventLoopGroup, clocks: any Clocks) {
        self.group = group
        self.clocks = clocks
    }

    /// - Parameters:
    ///   - address: The coordinator's `host:port`.
    ///   - trusted: The fingerprints of the trusted CAs. The request is not sent to a coordinator
    ///     of any other CA.
    package func requestCertificate(
        _ address: String, _ request: ProtoCertificateRequest, trusted: Set<String>
    ) async throws(EnrolmentError) -> ProtoCertificateReply {
        guard let endpoint = HostPort(address) else {
            throw .unreachable("'\(address)' is not a valid address")
        }
        let check = CoordinatorCheck(trusted: trusted, clocks: clocks)
        let loop = group.next()
        let reply = loop.makePromise(of: ProtoCertificateReply.self)
        let channel: any Channel
        do {
            let context = try Self.context()
            channel = try await ClientBootstrap(group: loop)
                .connectTimeout(WireSettings().connectTimeout)
                .resolver(NameResolver(loop: loop))
                .channelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture {
                        try channel.pipeline.syncOperations.addHandlers([
                            NIOSSLClientHandler(
                                context: context, serverHostname: nil,
                                customVerificationCallback: check.verify),
                            ByteToMessageHandler(EnrolmentDecoder()),
                            EnrolmentClientHandler(request, reply),
                        ])
                    }
                }
                .connect(host: endpoint.host, port: endpoint.port).get()
        } catch {
            reply.fail(error)
            throw .unreachable("\(address): \(error)")
        }
        defer { channel.close(promise: nil) }
        do {
            return try await reply.futureResult.get()
        } catch {
            if let refusal = check.refusal { throw .notTrusted("\(address): \(refusal)") }
            throw error as? EnrolmentError ?? .unreachable("\(address): \(error)")
        }
    }

    private static func context() throws -> NIOSSLContext {
        var tls = TLSConfiguration.makeClientConfiguration()
        tls.minimumTLSVersion = .tlsv13
        tls.applicationProtocols = [EnrolmentChannel.alpn]
        tls.certificateVerification = .noHostnameVerification
        return try NIOSSLContext(configuration: tls)
    }
}

/// Verifies a coordinator for a node that knows only the CA's fingerprint. The chain must be the
/// coordinator's certificate followed by the CA's.
private final class CoordinatorCheck: Sendable {
    private let trusted: Set<String>
    private let clocks: any Clocks
    private let refusalText = Mutex<String?>(nil)

    init(trusted: Set<String>, clocks: any Clocks) {
        self.trusted = trusted
        self.clocks = clocks
    }

    var refusal: String? { refusalText.withLock { $0 } }

    @Sendable func verify(
        _ chain: [NIOSSLCertificate], _ promise: EventLoopPromise<NIOSSLVerificationResult>
    ) {
        do throws(HandshakeRefusal) {
            try check(chain)
            promise.succeed(.certificateVerified)
        } catch {
            refusalText.withLock { $0 = error.text }
            promise.succeed(.failed)
        }
    }

    private func check(_ chain: [NIOSSLCertificate]) throws(HandshakeRefusal) {
        guard chain.count == 2, let bytes = try? chain[1].toDERBytes(),
            let certificate = try? Certificate(derEncoded: bytes),
            let authority = try? TrustedAuthority(certificate: certificate)
        else { throw HandshakeRefusal(text: "it presented no cluster CA certificate") }
        guard trusted.contains(authority.fingerprint) else {
            let own = trusted.sorted().map { $0.prefix(16) }.joined(separator: ", ")
            throw HandshakeRefusal(
                text:
                    "it belongs to another cluster (authority \(authority.fingerprint.prefix(16))) "
                    + "than the join token (\(own)): give this node a token of that cluster, or "
                    + "correct the discovery settings")
        }
        let identity = try CertificateCheck.identity(
            of: chain, trusted: [authority], now: clocks.wall)
        guard identity.role == .coordinator else {
            throw HandshakeRefusal(text: "it is a \(identity.role.rawValue), not a coordinator")
        }
    }
}

/// Sends the request after the TLS handshake, and completes `reply` with the response or an error.
private final class EnrolmentClientHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private let request: ProtoCertificateRequest
    private let reply: EventLoopPromise<ProtoCertificateReply>
    private var timer: Scheduled<Void>?

    init(_ request: ProtoCertificateRequest, _ reply: EventLoopPromise<ProtoCertificateReply>) {
        self.request = request
        self.reply = reply
    }

    func handlerAdded(context: ChannelHandlerContext) {
        let channel = context.channel
        timer = context.eventLoop.scheduleTask(in: WireLimits.enrolmentTimeout) {
            channel.close(promise: nil)
        }
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        timer?.cancel()
        reply.fail(EnrolmentError.noReply)
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case .handshakeCompleted = event as? TLSUserEvent {
            let bytes = EnrolmentChannel.write(request, to: context.channel.allocator)
            context.writeAndFlush(wrapOutboundOut(bytes), promise: nil)
        }
        context.fireUserInboundEventTriggered(event)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if let message = unwrapInboundIn(data).decoded(as: ProtoCertificateReply.self) {
            reply.succeed(message)
        } else {
            reply.fail(EnrolmentError.malformed)
        }
        context.close(promise: nil)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        reply.fail(error)
        context.close(promise: nil)
    }
}
