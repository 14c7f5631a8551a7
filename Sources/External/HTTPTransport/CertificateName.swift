import NIOCore
import NIOSSL
import NIOTLS
import X509

/// Checks that a server's certificate names the host that the client asked for (RFC 9525).
///
/// NIOSSL verifies the chain, but its own check of the name also accepts a certificate for the
/// address that the socket is connected to, which a wrong DNS answer chooses.
package struct CertificateName: Sendable {
    package struct Mismatch: Error, CustomStringConvertible {
        let host: String

        package var description: String { "the server's certificate does not name \(host)" }
    }

    /// In lower case, without brackets or a final dot.
    private let host: String
    /// In network byte order, if the host is an IP address.
    private let address: [UInt8]?

    package init(host written: String) {
        var name: Substring = written.lowercased()[...]
        if name.first == "[", name.last == "]" { name = name.dropFirst().dropLast() }
        if name.last == "." { name.removeLast() }
        host = String(name)
        switch try? SocketAddress(ipAddress: String(name.prefix { $0 != "%" }), port: 0) {
        case .v4(let socket)?: address = withUnsafeBytes(of: socket.address.sin_addr, Array.init)
        case .v6(let socket)?: address = withUnsafeBytes(of: socket.address.sin6_addr, Array.init)
        case .unixDomainSocket?, nil: address = nil
        }
    }

    /// The common name counts only in a certificate without alternative names.
    package func isNamed(by certificate: NIOSSLCertificate) -> Bool {
        let names: _SubjectAlternativeNames = certificate._subjectAlternativeNames()
        if let address {
            return names.contains { $0.nameType == .ipAddress && Array($0.contents) == address }
        }
        if names.isEmpty { return certificate.lastCommonName.map(matches) ?? false }
        return names.contains { $0.nameType == .dnsName && matches(Array($0.contents)) }
    }

    /// A wildcard stands for the whole first label.
    private func matches(_ name: [UInt8]) -> Bool {
        guard !host.isEmpty, name.allSatisfy({ (0x21...0x7E).contains($0) }) else { return false }
        var pattern: Substring = String(decoding: name, as: UTF8.self).lowercased()[...]
        if pattern.last == "." { pattern.removeLast() }
        guard pattern.hasPrefix("*.") else { return pattern == host }
        return host.first != "." && host.drop { $0 != "." } == pattern.dropFirst()
    }

    /// On the channel's event loop, after the handshake.
    func check(_ channel: any Channel) throws {
        guard let certificate = try channel.pipeline.syncOperations.nioSSL_peerCertificate(),
            isNamed(by: certificate)
        else { throw Mismatch(host: host) }
    }

    /// Starts TLS on a connection to the host. Nothing is sent until the certificate has passed.
    ///
    /// - Parameter verifiesName: `false` only if the context does not verify names either.
    package func startTLS(
        on pipeline: ChannelPipeline.SynchronousOperations, context: NIOSSLContext,
        verifiesName: Bool = true
    ) throws {
        if verifiesName { try pipeline.addHandler(NameCheckHandler(self), position: .first) }
        // An IP address is no valid server name.
        let tls: NIOSSLClientHandler = try NIOSSLClientHandler(
            context: context, serverHostname: address == nil ? host : nil)
        try pipeline.addHandler(tls, position: .first)
    }
}

/// Holds back writes until the handshake has shown a certificate with the right name.
private final class NameCheckHandler: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer

    private let name: CertificateName
    /// `nil` once the certificate has passed. Clients wait for a response, so these are few.
    private var held: [(data: NIOAny, promise: EventLoopPromise<Void>?)]? = []

    init(_ name: CertificateName) { self.name = name }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        if held == nil { context.write(data, promise: promise) }
        held?.append((data, promise))
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if held == nil { context.fireChannelRead(data) }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case .handshakeCompleted? = event as? TLSUserEvent {
            do { try name.check(context.channel) } catch {
                context.fireErrorCaught(error)
                return context.close(promise: nil)
            }
            for (data, promise) in held.take() ?? [] { context.write(data, promise: promise) }
            context.flush()
        }
        context.fireUserInboundEventTriggered(event)
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        for (_, promise) in held ?? [] { promise?.fail(ChannelError.ioOnClosedChannel) }
        held?.removeAll()
    }
}

extension NIOSSLCertificate {
    /// NIOSSL has no public accessor for it.
    fileprivate var lastCommonName: [UInt8]? {
        let subject: DistinguishedName? = try? Certificate(derEncoded: toDERBytes()).subject
        let attribute: RelativeDistinguishedName.Attribute? = subject?.flatMap { $0 }.last {
            $0.type == .RDNAttributeType.commonName
        }
        return attribute.flatMap { String($0.value) }.map { Array($0.utf8) }
    }
}
