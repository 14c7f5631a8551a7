import Delivery
import NIOCore
import NIOSSL

/// Appends to a Redis stream with pipelined `XADD` commands, in RESP2.
struct RedisPublisher: BrokerPublisher {
    private enum Reply {
        case status(Substring)
        case bulk
        case error(Substring)
    }

    private static let notRedis = SinkFailure("the response is not that of a Redis server")

    let url: BrokerURL
    private let settings: SinkSettings
    private let stream: String
    private let trimming: [String]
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
        stream = settings.option("stream") ?? ""
        login = [settings.option("user"), settings.secret("password")].compactMap { $0 }
        let length = try settings.integer("max-length", in: 1...1_000_000_000)
        trimming = length.map { ["MAXLEN", "~", "\($0)"] } ?? []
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
        for message in messages {
            let fields = ["*", "id", message.id, "key", message.key, "event"]
            let words = ["XADD", stream] + trimming + fields
            Self.encode(words.map { Array($0.utf8) } + [message.body], into: &commands)
        }
        connection.write(commands)
        for index in messages.indices {
            switch try await read(&connection) {
            case .bulk: outcomes[index] = .delivered()
            // No error of XADD depends on the event.
            case .error(let text): throw failure(text)
            case .status: throw Self.notRedis
            }
        }
    }

    func probe(_ connection: inout BrokerConnection, _: Void) async throws {
        // Redis rejects this id only after it has checked permissions, its role and its memory.
        guard
            case .error(let text) = try await call(["XADD", stream, "0-0", "id", ""], &connection)
        else { throw Self.notRedis }
        guard text.contains("ID specified in XADD") else { throw failure(text) }
        // An error means that this user may run XADD only.
        if case .status(let type) = try await call(["TYPE", stream], &connection),
            type != "stream", type != "none"
        {
            throw SinkFailure(
                "the key \(stream) holds a \(settings.sanitized(type)): name another stream")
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
            return .bulk
        default: throw Self.notRedis
        }
    }
}
