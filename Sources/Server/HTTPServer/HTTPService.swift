import Core
import Logging
import NIOCore
import NIOHTTP1
import S3
import Synchronization
import Wire

/// Serves the requests other than health checks and metrics. Only a gateway has one.
package protocol HTTPApplication: Sendable {
    /// Sends exactly one response, through ``Exchange/send(_:)``. Runs on the connection's event
    /// loop: see ``EventLoopExecutor``.
    func respond(to exchange: Exchange) async throws

    /// Whether the request's host names a bucket. All of its paths are keys then, `/health` too.
    func isBucketHost(_ head: S3RequestHead) -> Bool

    /// The redirect, if any, for a request that arrived on `CONSOLE_ADDRESS`.
    func redirect(onConsolePort head: S3RequestHead) -> Reply?

    func hasBucket(named name: String) -> Bool

    /// Whether an access key has signed the request's bearer token. Throws if it may not scrape.
    func admitsScrape(_ exchange: Exchange) async throws(S3Error) -> Bool

    /// MinIO's metrics for that scope, in Prometheus' text format.
    func minIOMetrics(_ scope: Scrape.Scope) async -> String

    /// Adds the CORS headers that do not depend on a bucket.
    func applyServerCORS(to exchange: Exchange)
}

/// A node's HTTP server. It serves the connections that the node's port has recognized as HTTP:
/// health checks and metrics itself, and all other requests through its ``HTTPApplication``.
package final class HTTPService: Sendable {
    private struct State {
        var connections: [ObjectIdentifier: HTTPConnection] = [:]
        var exchanges: [ObjectIdentifier: Exchange] = [:]
        var isStopping = false
        /// The port that clients connect to; `nil` until the first connection.
        var port: Int?
    }

    private let endpoints: NodeEndpoints
    private let minioProbes: MinIOProbes
    private let startup: StartupHold
    private let application: (any HTTPApplication)?
    private let options: HTTPOptions
    private let clocks: any Clocks
    private let logger: Logger
    private let state = Mutex(State())
    private let ids = RequestIDs()

    /// A node that answers only `/health`, `/ready` and `/metrics`.
    package convenience init(
        endpoints: NodeEndpoints, options: HTTPOptions, logger: Logger, clocks: any Clocks
    ) {
        self.init(
            endpoints: endpoints, application: nil, options: options, logger: logger, clocks: clocks
        )
    }

    package init(
        endpoints: NodeEndpoints, application: (any HTTPApplication)?,
        options: HTTPOptions = HTTPOptions(), logger: Logger,
        clocks: any Clocks
    ) {
        self.endpoints = endpoints
        minioProbes = MinIOProbes(endpoints, options: options)
        startup = StartupHold(isEnabled: options.holdsRequestsAtStart && application != nil)
        self.application = application
        self.options = options
        self.logger = logger
        self.clocks = clocks
    }

    /// Open HTTP and HTTPS connections, idle ones included.
    package var connectionCount: Int { state.withLock { $0.connections.count } }

    /// For `PortListener.Configuration.http`.
    package var initializer: PortListener.Initializer {
        PortListener.Initializer(closeUnused: closeUnusedConnection) { [self] channel in
            channel.eventLoop.makeCompletedFuture {
                let peer = HTTPPeer(channel, trustedProxies: options.trustedProxies)
                let connection = try HTTPConnection(installingOn: channel)
                guard add(connection) else { throw ChannelError.ioOnClosedChannel }
                // One task for each connection, which ends with it; the port bounds their number,
                // and ``shutdown(atMost:)`` waits for them.
                let task = Task(executorPreference: EventLoopExecutor(channel.eventLoop)) {
                    await self.serve(connection, peer)
                }
                // A request whose client has gone must not complete later: it could overwrite newer
                // writes.
                channel.closeFuture.whenComplete { _ in task.cancel() }
            }
        }
    }

    private func serve(_ connection: HTTPConnection, _ peer: HTTPPeer) async {
        let channel = connection.channel
        do {
            while true {
                let (head, asksToClose) = try await connection.nextRequest()
                let exchange = Exchange(
                    head, asksToClose: asksToClose, on: connection, id: ids.next(), peer: peer,
                    requiresTLS: options.requiresTLS, clocks: clocks)
                guard try await respond(to: exchange) else { return channel.close(promise: nil) }
                if asksToClose { break }
            }
        } catch is HTTPParserError {
            channel.writeAndFlush(ResponseHead.badRequest, promise: nil)
            connection.noteResponseEnded()
        } catch {
            logger.trace("HTTP connection closed", metadata: ["reason": "\(error)"])
            return channel.close(promise: nil)
        }
        // The client closes the other direction, or else the idle timeout does.
        channel.close(mode: .output, promise: nil)
    }

    /// Closes the connection to that port which has been unused for longest, so that clients that
    /// hold connections open cannot shut out a new one.
    ///
    /// - Returns: `false` if every connection has a request in flight.
    private func closeUnusedConnection(onPort port: Int?) -> Bool {
        let unused: HTTPConnection? = state.withLock { state in
            let oldest: HTTPConnection? = state.connections.values
                .filter { $0.channel.localAddress?.port == port }
                .min { $0.lastUse.load(ordering: .relaxed) < $1.lastUse.load(ordering: .relaxed) }
            return oldest?.lastUse.exchange(.max, ordering: .relaxed) == .max ? nil : oldest
        }
        unused?.channel.close(promise: nil)
        return unused != nil
    }

    private func add(_ connection: HTTPConnection) -> Bool {
        connection.lastUse.store(clocks.monotonic.milliseconds, ordering: .relaxed)
        let channel = connection.channel
        let id = ObjectIdentifier(channel)
        let port = channel.localAddress?.port
        let isAdded = state.withLock { state in
            if port != options.consolePort { state.port = port ?? state.port }
            if !state.isStopping { state.connections[id] = connection }
            return !state.isStopping
        }
        if isAdded {
            channel.closeFuture.whenComplete { [self] _ in
                state.withLock { _ = $0.connections.removeValue(forKey: id) }
            }
        }
        return isAdded
    }

    /// - Returns: Whether the connection can take another request.
    private func respond(to exchange: Exchange) async throws -> Bool {
        let key = ObjectIdentifier(exchange)
        state.withLock { $0.exchanges[key] = exchange }
        defer { state.withLock { _ = $0.exchanges.removeValue(forKey: key) } }
        exchange.stopReadingIfLast()
        exchange.setAdmitted(false)
        let head = exchange.head
        if let scrape = Scrape(head, options: options), !scrape.isForObject(head, in: application) {
            let reply = await offEventLoop {
                await scrape.reply(to: exchange, from: endpoints, application)
            }
            try await exchange.send(reply)
        } else if NodeEndpoints.serves(head), application?.isBucketHost(head) != true {
            let reply = await offEventLoop {
                await endpoints.reply(to: head, metricsToken: options.metricsToken)
            }
            try await exchange.send(reply)
        } else if MinIOProbes.serves(head), application?.isBucketHost(head) != true {
            let reply = await offEventLoop { await minioProbes.reply(to: head) }
            application?.applyServerCORS(to: exchange)
            try await exchange.send(reply)
        } else if let port = options.consolePort, exchange.channel.localAddress?.port == port,
            let redirect = application?.redirect(onConsolePort: head)
        {
            try await exchange.send(redirect)
        } else if let application {
            // The admin API is not delayed, because it shows why a node is not ready.
            if startup.isActive, !head.path.hasPrefix("/-/") { await startup.wait() }
            try await application.respond(to: exchange)
        } else {
            try await exchange.send(.text(404, "This node serves no clients; gateways do.\n"))
        }
        guard exchange.closesAfterResponse else { return true }
        await exchange.drain()
        return false
    }

    /// Closes the connections of clients that have stopped reading a response or sending a body.
    /// Runs until its task is cancelled.
    package func run() async {
        await startup.run(until: endpoints.isReady)
        while !Task.isCancelled {
            try? await SystemClocks().tick(every: HTTPLimits.stallCheckInterval)
            let now = clocks.monotonic.milliseconds
            let limit = UInt64(HTTPLimits.stallTimeout.components.seconds) * 1000
            let stalled = state.withLock { state in
                state.exchanges.values.filter {
                    let since = $0.waitingSince.load(ordering: .relaxed)
                    return since > 0 && since + limit < now
                }
            }
            for exchange in stalled where await exchange.isStalled() {
                logger.info(
                    "connection closed: the client stopped sending or reading",
                    metadata: ["request.id": "\(exchange.id)"])
                exchange.channel.close(promise: nil)
            }
        }
    }

    /// Gives load balancers time to see that the node is not ready. Returns once no client is
    /// connected.
    package func waitForLoadBalancers() async {
        await wait(until: .now + HTTPLimits.shutdownNoticeTime) { isConnected }
    }

    /// Refuses new requests, waits until those in flight have ended and their responses are
    /// delivered, and then closes the remaining connections.
    ///
    /// - Returns: How many connections were not done in time.
    @discardableResult
    package func shutdown(atMost timeout: Duration) async -> Int {
        let channels = state.withLock { state in
            state.isStopping = true
            return state.connections.values.map(\.channel)
        }
        for channel in channels {
            channel.pipeline.fireUserInboundEventTriggered(ChannelShouldQuiesceEvent())
        }
        let deadline = ContinuousClock.now + timeout
        await wait(until: deadline) { isConnected }
        let unsent = await waitForKernel(until: deadline)
        let left = state.withLock { $0.connections.values.map(\.channel) }
        for channel in left { channel.close(promise: nil) }
        return left.count + unsent
    }

    private var isConnected: Bool { state.withLock { !$0.connections.isEmpty } }

    /// - Returns: How many closed connections are known to have unsent data at the deadline.
    private func waitForKernel(until deadline: ContinuousClock.Instant) async -> Int {
        guard let port = state.withLock({ $0.port }) else { return 0 }
        do {
            try await wait(until: deadline) { try ClosingSockets.count(on: port) > 0 }
            return try ClosingSockets.count(on: port)
        } catch {
            logger.warning(
                """
                cannot read the kernel's socket table, so shutdown does not wait for unsent data: \
                slow downloads may be cut if the container or the machine ends with this process
                """, metadata: ["error": "\(error)"])
            return 0
        }
    }

    private func wait(
        until deadline: ContinuousClock.Instant, while condition: () throws -> Bool
    ) async rethrows {
        while !Task.isCancelled, ContinuousClock.now < deadline, try condition() {
            try? await Task.sleep(for: HTTPLimits.shutdownPollInterval)
        }
    }
}

/// Generates request ids of 16 hex digits: unique within a process, and most likely across
/// processes.
private final class RequestIDs: Sendable {
    private let count: Atomic<UInt64>

    init() {
        var random = SystemRandomNumberGenerator()
        count = Atomic(random.next())
    }

    func next() -> String {
        let (_, number) = count.wrappingAdd(1, ordering: .relaxed)
        var mixer = SeededRandom(seed: number)
        let value = mixer.next()
        return String(unsafeUninitializedCapacity: 16) { text in
            for index in 0..<16 {
                let digit = UInt8(value >> (60 - 4 * index) & 15)
                text[index] = digit + (digit < 10 ? UInt8(ascii: "0") : UInt8(ascii: "A") - 10)
            }
            return 16
        }
    }
}
