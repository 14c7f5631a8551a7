import Delivery
import NIOCore
import NIOSSL

/// Writes to a Redis stream, list or hash with pipelined commands, in RESP2.
struct RedisPublisher: BrokerPublisher {
    private enum Reply {
        case status(Substring)
        /// An id or a count.
        case value
        case error(Substring)
    }

    private static let notRedis = SinkFailure("the response is not that of a Redis server")

    let url: BrokerURL
    private let settings: SinkSettings
    private let collection: RedisCollection
    /// The arguments of `AUTH`.
    private let login: [String]
    private let database: UInt16

    init(_ settings: SinkSettings) throws(InvalidTarget) {
        url = try BrokerURL(settings, plain: "redis", secure: "rediss", port: 6379)
        guard url.servers.count == 1, let database = url.path.isEmpty ? 0 : UInt16(url.path) else {
            throw settings.invalidURL
        }
        guard settings.option("user") == nil || settings.secret("password") != nil else {
            throw InvalidTarget("the option user needs the secret password")
        }
        self.settings = settings
        self.database = database
        collection = try RedisCollection(settings)
        login = [settings.option("user"), settings.secret("password")].compactMap { $0 }
    }

    func handshake(_ connection: inout BrokerConnection, tls: NIOSSLContext?) async throws {
        if let tls { try await connection.startTLS(tls) }
        if !login.isEmpty, case .error(let text) = try await call(["AUTH"] + login, &connection) {
            // The reply to an unknown command quotes a part of its arguments.
            throw failure(text.prefix { $0 != "'" && $0 != "`" })
        }
        if database != 0,
            case .error(let text) = try await call(["SELECT", "\(database)"], &connection)
        {
            throw failure(text)
        }
    }

    func publish(
        _ messages: [EventMessage], on connection: inout BrokerConnection, _: Void,
        outcomes: inout [DeliveryOutcome?]
    ) async throws {
        var commands = ByteBuffer()
        for message in messages { Self.encode(collection.command(for: message), into: &commands) }
        connection.write(commands)
        for index in messages.indices {
            switch try await read(&connection) {
            case .value: outcomes[index] = .delivered()
            // No error of these commands depends on the event.
            case .error(let text): throw failure(text)
            case .status: throw Self.notRedis
            }
        }
    }

    func probe(_ connection: inout BrokerConnection, _: Void) async throws {
        let (key, kind) = (collection.key, collection.kind)
        switch kind {
        case .stream:
            // Redis rejects this id only after it has checked permissions, its role and its memory.
            guard
                case .error(let text) = try await call(["XADD", key, "0-0", "id", ""], &connection)
            else { throw Self.notRedis }
            guard text.contains("ID specified in XADD") else { throw failure(text) }
        case .list: try await check([["RPUSH", key, ""]], &connection)
        case .hash: try await check([["HSET", key, "", ""], ["HDEL", key, ""]], &connection)
        }
        // An error means that this user may only write.
        if case .status(let type) = try await call(["TYPE", key], &connection),
            type != kind.rawValue, type != "none"
        {
            throw SinkFailure(
                "the key \(key) holds a \(settings.sanitized(type)): name another \(kind.rawValue)")
        }
    }

    /// Redis checks permissions, its role and its memory when it queues a command of a transaction,
    /// which is then discarded.
    private func check(_ commands: [[String]], _ connection: inout BrokerConnection) async throws {
        if case .error(let text) = try await call(["MULTI"], &connection) {
            throw failure(
                text.hasPrefix("NOPERM") ? "the test needs the rights +multi and +discard" : text)
        }
        for command in commands + [["DISCARD"]] {
            if case .error(let text) = try await call(command, &connection) { throw failure(text) }
        }
    }

    private func failure(_ text: Substring) -> SinkFailure {
        let isRedirect = text.hasPrefix("MOVED ") || text.hasPrefix("ASK ")
        return SinkFailure(
            settings.sanitized(text) + (isRedirect ? ": Redis Cluster is not supported" : ""))
    }

    private func call(_ words: [String], _ connection: inout BrokerConnection) async throws -> Reply
    {
        var command = ByteBuffer()
        Self.encode(words.map { Array($0.utf8) }, into: &command)
        connection.write(command)
        return try await read(&connection)
    }

    private static func encode(_ arguments: [[UInt8]], into buffer: inout ByteBuffer) {
        buffer.writeString("*\(arguments.count)\r\n")
        for argument in arguments {
            buffer.writeString("$\(argument.count)\r\n")
            buffer.writeBytes(argument)
            buffer.writeString("\r\n")
        }
    }

    private func read(_ connection: inout BrokerConnection) async throws -> Reply {
        let line = try await connection.readLine()
        switch line.first {
        case "+": return .status(line.dropFirst())
        case "-": return .error(line.dropFirst())
        case "$":
            guard let count = Int(line.dropFirst()), count > 0 else { throw Self.notRedis }
            _ = try await connection.readPayload(count)
            return .value
        case ":": return .value
        default: throw Self.notRedis
        }
    }
}
