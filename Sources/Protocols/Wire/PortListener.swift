import Core
import Logging
import NIOCore
import NIOPosix
import NIOSSL
import Synchronization

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#elseif canImport(Darwin)
    import Darwin
#endif

/// Listens on the one TCP port that the node protocol, enrolment (certificates for joining nodes),
/// direct connections (chunk reads without TLS), HTTP and HTTPS share. `PortSniffer` detects each
/// connection's protocol from its first bytes.
package final class PortListener: Sendable {
    /// Sets up the pipeline of a connection whose first bytes have already been read. They are
    /// replayed through `channelRead` once the returned future completes. Called on the channel's
    /// event loop.
    package struct Initializer: Sendable {
        /// Called at the connection limit. Closes a connection to `port` that has no request in
        /// flight, and returns whether there was one.
        package let closeUnused: @Sendable (_ port: Int?) -> Bool
        private let initialize: @Sendable (any Channel) -> EventLoopFuture<Void>

        package init(
            closeUnused: @escaping @Sendable (Int?) -> Bool = { _ in false },
            initialize: @escaping @Sendable (any Channel) -> EventLoopFuture<Void>
        ) {
            self.closeUnused = closeUnused
            self.initialize = initialize
        }

        package func callAsFunction(_ channel: any Channel) -> EventLoopFuture<Void> {
            initialize(channel)
        }
    }

    package struct Configuration: Sendable {
        /// `host:port`. Tests use port 0 to get a free one.
        package var address: String
        package var group: any EventLoopGroup
        package var logger: Logger
        /// Serves the node protocol.
        package var wire: WireServer?
        /// If several nodes share the port, returns the server of the node that the client names.
        package var sharedWire: (@Sendable (NodeID?) -> WireServer?)?
        /// Issues certificates to joining nodes. Set on coordinators only.
        package var enrolment: EnrolmentServer?
        /// Used instead of `enrolment` in a process whose coordinators start and stop at run time.
        package var sharedEnrolment: (@Sendable () -> EnrolmentServer?)?
        package var http: Initializer?
        /// Returns the TLS context for a new HTTPS connection, which ``http`` then serves.
        package var https: (@Sendable () -> NIOSSLContext)?
        /// The limit on concurrent client connections (HTTP and HTTPS). A further one replaces an
        /// idle one, or is closed. Nodes have a separate allowance, so that clients cannot lock
        /// them out.
        package var connectionsMax = 4096
        /// The number of disks served on this port. Peers connect to each of them separately.
        package var diskCount = 1
        /// The timeout for a connection's first bytes, and then again for an HTTPS handshake.
        package var sniffTimeout = TimeAmount.seconds(10)

        package init(address: String, group: any EventLoopGroup, logger: Logger) {
            self.address = address
            self.group = group
            self.logger = logger
        }
    }

    package var port: Int { channel.localAddress?.port ?? 0 }
    package let counters: PortCounters
    private let channel: any Channel
    private let open: OpenChannels

    private init(channel: any Channel, counters: PortCounters, open: OpenChannels) {
        self.channel = channel
        self.counters = counters
        self.open = open
    }

    package static func bind(
        _ configuration: Configuration
    ) async throws(PortListenerError) -> PortListener {
        let address = configuration.address
        guard let endpoint = HostPort(address, allowsPortZero: true) else {
            throw .badAddress(address)
        }
        let counters = PortCounters()
        let open = OpenChannels(
            max: configuration.connectionsMax + WireLimits.nodeConnectionsMax
                * configuration.diskCount)
        var server: ServerBootstrap = ServerBootstrap(group: configuration.group)
        // Accepted sockets inherit both sizes. Their buffers count against a cgroup's memory limit.
        if let bytes = ProcessMemory.current.socketBytes.map({ SocketOptionValue($0) }) {
            server = server.serverChannelOption(.socketOption(.so_rcvbuf), value: bytes)
                .serverChannelOption(.socketOption(.so_sndbuf), value: bytes)
        }
        let bootstrap =
            server
            .serverChannelOption(.backlog, value: 1024)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(
                        AcceptBackoff(logger: configuration.logger))
                }
            }
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelOption(.writeBufferWaterMark, value: .wire)
            .childChannelOption(.recvAllocator, value: .wire)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    guard open.add(channel) else {
                        counters.overLimit.add(1, ordering: .relaxed)
                        throw ChannelError.operationUnsupported
                    }
                    counters.accepted.add(1, ordering: .relaxed)
                    try channel.pipeline.syncOperations.addHandler(
                        PortSniffer(configuration, counters))
                }
            }
        do {
            let channel = try await bootstrap.bind(host: endpoint.host, port: endpoint.port).get()
            return PortListener(channel: channel, counters: counters, open: open)
        } catch {
            throw PortListenerError(error, address: address)
        }
    }

    /// Stops accepting connections. Established ones stay open.
    package func stopAccepting() async {
        try? await channel.close()
    }

    /// Stops accepting and closes all connections abruptly. Shut down the node protocol
    /// (``WireServer/shutdown(deadline:)``) and HTTP gracefully first.
    package func close() async {
        await stopAccepting()
        let children = open.all()
        for child in children { child.close(promise: nil) }
        for child in children { try? await child.closeFuture.get() }
    }
}

/// The bounded set of a port's open connections.
private final class OpenChannels: Sendable {
    private let max: Int
    private let channels: Mutex<[ObjectIdentifier: any Channel]> = Mutex([:])

    init(max: Int) { self.max = max }

    /// - Returns: `false` if the limit has been reached.
    func add(_ channel: any Channel) -> Bool {
        let id = ObjectIdentifier(channel)
        let isAdded = channels.withLock { channels in
            guard channels.count < max else { return false }
            channels[id] = channel
            return true
        }
        if isAdded {
            channel.closeFuture.whenComplete { _ in
                self.channels.withLock { _ = $0.removeValue(forKey: id) }
            }
        }
        return isAdded
    }

    func all() -> [any Channel] { channels.withLock { Array($0.values) } }
}

/// Connection counters of one port, for metrics.
package final class PortCounters: Sendable {
    package let accepted = Atomic<Int>(0)
    package let refused = Atomic<Int>(0)
    package let overLimit = Atomic<Int>(0)
    /// The number of open client connections.
    package let clients = Atomic<Int>(0)

    init() {}
}

/// The reason that the port could not be bound. `description` is worded for the operator.
package enum PortListenerError: Error, Hashable, Sendable, CustomStringConvertible {
    case addressInUse(String)
    case notPermitted(String)
    case notLocal(String)
    case badAddress(String)
    case failed(String, reason: String)

    init(_ error: any Error, address: String) {
        switch (error as? IOError)?.errnoCode {
        case EADDRINUSE: self = .addressInUse(address)
        case EACCES, EPERM: self = .notPermitted(address)
        case EADDRNOTAVAIL: self = .notLocal(address)
        default: self = .failed(address, reason: "\(error)")
        }
    }

    /// Whether a retry may succeed. A missing address can appear later, for example while the
    /// machine boots. The other errors need an operator.
    package var isTransient: Bool {
        if case .notLocal = self { true } else { false }
    }

    package var description: String { description(setting: "LISTEN_ADDRESS") }

    /// - Parameter setting: The name of the setting that the address comes from.
    package func description(setting: String) -> String {
        switch self {
        case .addressInUse(let address):
            "\(address) is in use by another process: stop it (ss -ltnp shows which it is) or set "
                + "\(setting) to a free port"
        case .notPermitted(let address):
            "no permission to listen on \(address): set \(setting) to a port of 1024 "
                + "or above"
        case .notLocal(let address):
            "\(address) is not an address of this machine, or not yet: wait for the network, or set "
                + "\(setting) to 0.0.0.0:PORT or to an address that `ip address` shows"
        case .badAddress(let address):
            "'\(address)' is not a valid address: \(setting) is host:port, such as 0.0.0.0:9000"
        case .failed(let address, let reason):
            "cannot listen on \(address): \(reason)"
        }
    }
}
