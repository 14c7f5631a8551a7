import AsyncHTTPClient
import NIOCore

/// The HTTP clients for one kind of request to other systems. The library has one proxy for all of
/// a client's requests, so there is a client for each route.
package struct OutboundClient: Sendable {
    private let proxies: ProxySettings
    private let direct: HTTPClient
    private let proxied: [(server: ProxySettings.Server, client: HTTPClient)]

    /// It must live as long as the process, or be shut down.
    package init(_ configuration: HTTPClient.Configuration, proxies: ProxySettings = .current) {
        self.proxies = proxies
        direct = HTTPClient(eventLoopGroupProvider: .singleton, configuration: configuration)
        proxied = [proxies.secure, proxies.plain].compactMap { route in
            guard case .success(let server)? = route else { return nil }
            var own = configuration
            own.proxy = .server(
                host: server.address.host, port: server.address.port,
                authorization: server.credentials.map { .basic(credentials: $0) })
            return (server, HTTPClient(eventLoopGroupProvider: .singleton, configuration: own))
        }
    }

    /// - Throws: Rather than go around a proxy that cannot be used.
    package func client(for endpoint: CloudEndpoint?) throws(ProxySettings.Invalid) -> HTTPClient {
        guard let endpoint else { return direct }
        let server = try proxies.server(for: endpoint)?.get()
        return proxied.first { $0.server == server }?.client ?? direct
    }

    package func shutdown() async throws {
        for client in [direct] + proxied.map({ $0.client }) { try await client.shutdown() }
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
