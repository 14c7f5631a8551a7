import AsyncHTTPClient
import NIOCore
import NIOSSL
import Synchronization

/// The HTTP clients for one kind of request to other systems. The library has one proxy for all of
/// a client's requests, and does not tell the check of a certificate which host was asked for. So
/// there is a client for each proxy and each HTTPS host.
package final class OutboundClient: Sendable {
    private struct Route: Hashable {
        let proxy: ProxySettings.Server?
        /// The host that the certificate must name. If empty, no certificate passes; if `nil`, the
        /// name is not checked.
        let host: String?
    }

    private struct State {
        var clients: [Route: (client: HTTPClient, lastUse: UInt64)] = [:]
        var useCount: UInt64 = 0
    }

    /// Beyond this, the client that has been unused for longest is shut down.
    private static let routesMax: Int = 1024

    private let configuration: HTTPClient.Configuration
    private let proxies: ProxySettings
    private let state: Mutex<State> = Mutex(State())

    /// It must live as long as the process, or be shut down.
    package init(_ configuration: HTTPClient.Configuration, proxies: ProxySettings = .current) {
        self.configuration = configuration
        self.proxies = proxies
    }

    /// - Parameter tls: The request's own TLS configuration, if it has one.
    /// - Throws: If the proxy setting is invalid. The request never bypasses the proxy.
    package func client(for endpoint: HTTPEndpoint?, tls: TLSConfiguration? = nil)
        throws(ProxySettings.Invalid) -> HTTPClient
    {
        let verifiesName: Bool =
            (tls?.certificateVerification ?? .fullVerification) == .fullVerification
        let route: Route = Route(
            proxy: try endpoint.flatMap(proxies.server)?.get(),
            host: verifiesName ? endpoint.flatMap { $0.isSecure ? $0.host : nil } ?? "" : nil)
        return state.withLock { state in
            let client: HTTPClient = state.clients[route]?.client ?? newClient(for: route)
            state.useCount += 1
            state.clients[route] = (client, state.useCount)
            if state.clients.count > Self.routesMax,
                let oldest = state.clients.min(by: { $0.value.lastUse < $1.value.lastUse })
            {
                state.clients[oldest.key] = nil
                // It fails only for a client that is already shut down.
                oldest.value.client.shutdown { _ in }
            }
            return client
        }
    }

    private func newClient(for route: Route) -> HTTPClient {
        var own: HTTPClient.Configuration = configuration
        own.proxy = route.proxy.map { server in
            .server(
                host: server.address.host, port: server.address.port,
                authorization: server.credentials.map { .basic(credentials: $0) })
        }
        if let name = route.host.map(CertificateName.init) {
            // These run after the handshake, and before the connection gets its first request.
            let other = configuration.http1_1ConnectionDebugInitializer
            own.http1_1ConnectionDebugInitializer = { channel in
                Self.check(name, of: channel).flatMap {
                    other?(channel) ?? channel.eventLoop.makeSucceededVoidFuture()
                }
            }
            own.http2ConnectionDebugInitializer = { Self.check(name, of: $0) }
        }
        return HTTPClient(eventLoopGroupProvider: .singleton, configuration: own)
    }

    private static func check(_ name: CertificateName, of channel: any Channel)
        -> EventLoopFuture<Void>
    {
        channel.eventLoop.makeCompletedFuture {
            let pipeline: ChannelPipeline.SynchronousOperations = channel.pipeline.syncOperations
            guard (try? pipeline.handler(type: NIOSSLHandler.self)) != nil else { return }
            do { try name.check(channel) } catch {
                // The library would leave it open. Its pool must first learn that it failed.
                channel.eventLoop.execute { channel.close(promise: nil) }
                throw error
            }
        }
    }

    package func shutdown() async throws {
        for entry in state.withLock({ Array($0.clients.values) }) {
            try await entry.client.shutdown()
        }
    }
}

extension HTTPClient.Configuration {
    /// Follows no redirects, which could send a credential to another host.
    package static func outbound(
        connectionsPerHost: Int, connectTimeout: Duration = .seconds(2),
        idleTimeout: Duration = .seconds(30)
    ) -> Self {
        var configuration = Self(
            redirectConfiguration: .disallow,
            timeout: .init(connect: TimeAmount(connectTimeout)), decompression: .disabled)
        configuration.httpVersion = .http1Only
        configuration.connectionPool = .init(
            idleTimeout: TimeAmount(idleTimeout),
            concurrentHTTP1ConnectionsPerHostSoftLimit: connectionsPerHost)
        // Callers retry on their own schedule, and an unknown host name fails at once.
        configuration.connectionPool.retryConnectionEstablishment = false
        return configuration
    }
}
