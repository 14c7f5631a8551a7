import Core
import Delivery
import HTTPTransport
import NIOPosix
import NIOSSL

/// A small pool of connections to NATS or Redis. A batch has a connection to itself.
actor BrokerSink<Publisher: BrokerPublisher>: EventSink {
    private typealias Link = (connection: BrokerConnection, session: Publisher.Session)

    /// Idle connections answer no pings, so they close before a server or a firewall drops them.
    private static var idleMax: Duration { .seconds(60) }

    nonisolated let batchMax = 256
    nonisolated let concurrencyMax = 4
    private let publisher: Publisher
    private let settings: SinkSettings
    private let tls: TLSConfiguration?
    private var tlsContext: NIOSSLContext?
    /// In the order to try them: one that fails goes last.
    private var servers: [HostPort]
    private var idle: [Link] = []
    private var isClosed = false

    init(_ publisher: Publisher, _ settings: SinkSettings) throws(InvalidTarget) {
        self.publisher = publisher
        self.settings = settings
        servers = publisher.url.servers
        tls = try settings.tls(isSecure: publisher.url.isSecure)
    }

    func publish(_ messages: [EventMessage]) async -> [DeliveryOutcome] {
        var outcomes = [DeliveryOutcome?](repeating: nil, count: messages.count)
        let failure = await withConnection { connection, session in
            try await publisher.publish(messages, on: &connection, session, outcomes: &outcomes)
        }
        return outcomes.map {
            $0 ?? .failed(failure?.reason ?? "the server sent no acknowledgement")
        }
    }

    func probe() async -> String? {
        guard let failure = await withConnection({ try await publisher.probe(&$0, $1) }) else {
            return nil
        }
        // A server that refuses the handshake may close the connection before its alert is read.
        guard failure.cause == .closed else { return failure.reason }
        return failure.reason + "; it may require "
            + (tls == nil ? "TLS" : "a TLS client certificate that it trusts")
    }

    func close() {
        isClosed = true
        closeIdle()
    }

    private func closeIdle() {
        while let link = idle.popLast() { link.connection.close() }
    }

    /// - Returns: Why it failed.
    private func withConnection(
        _ body:
            nonisolated(nonsending) (inout BrokerConnection, Publisher.Session) async throws -> Void
    ) async -> SinkFailure? {
        var link: Link
        do { link = try await take() } catch { return error }
        link.connection.close(after: settings.timeout, because: settings.timedOut)
        do {
            try await body(&link.connection, link.session)
        } catch {
            link.connection.close()
            // After a failover the name leads to another server, and these do not.
            closeIdle()
            return demote(link.connection.server, after: error)
        }
        if isClosed || Task.isCancelled || idle.count >= concurrencyMax {
            link.connection.close()
        } else {
            link.connection.close(after: Self.idleMax, because: "the idle connection was closed")
            idle.append(link)
        }
        return nil
    }

    private func take() async throws(SinkFailure) -> Link {
        while !Task.isCancelled, let link = idle.popLast() {
            if link.connection.isOpen { return link }
            link.connection.close()
        }
        var failure = SinkFailure.cancelled
        for server in servers where !isClosed && !Task.isCancelled {
            do { return try await connect(to: server) } catch {
                failure = demote(server, after: error)
            }
        }
        throw failure
    }

    private func demote(_ server: HostPort, after error: any Error) -> SinkFailure {
        servers = servers.filter { $0 != server } + [server]
        let failure: SinkFailure = SinkFailure(describing: error)
        return SinkFailure("\(server): \(failure.reason)", cause: failure.cause)
    }

    private func connect(to server: HostPort) async throws -> Link {
        if let tls, tlsContext == nil {
            // It reads the system's CAs from disk.
            tlsContext = try await NIOThreadPool.singleton.runIfActive {
                try NIOSSLContext(configuration: tls)
            }
        }
        var connection = try await BrokerConnection(to: server, within: settings.timeout)
        connection.close(after: settings.timeout, because: settings.timedOut)
        do {
            let session = try await publisher.handshake(&connection, tls: tlsContext)
            return (connection, session)
        } catch {
            connection.close()
            throw error
        }
    }
}
