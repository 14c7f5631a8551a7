import Core
import Delivery
import NIOCore
import NIOSSL

/// Publishes to NATS. A message is delivered when its JetStream stream has sent a PubAck or,
/// without JetStream, when the server has processed it.
struct NATSPublisher: BrokerPublisher {
    struct Session {
        /// The prefix of this connection's reply subjects.
        let inbox = "_INBOX.\(Hex.encode(Randomness.system.bytes(12)))."
        let payloadMax: Int

        /// A prefix for one batch, so that no late reply is taken for one to a later batch.
        func newReplyPrefix() -> String { "\(inbox)\(Randomness.system.next())-" }
    }

    private typealias PubAck = NATSMessages.PubAck
    private typealias Reply = (subject: String, header: ArraySlice<UInt8>, body: ArraySlice<UInt8>)

    private static let notNATS = SinkFailure("the response is not that of a NATS server")

    let url: BrokerURL
    private let settings: SinkSettings
    private let subject: String
    private let usesJetStream: Bool
    private let login: (user: String, password: String)?
    private let credentials: NATSCredentials?

    init(_ settings: SinkSettings) throws(InvalidTarget) {
        url = try BrokerURL(settings, plain: "nats", secure: "tls", port: 4222)
        guard url.path.isEmpty else { throw settings.invalidURL }
        subject = settings.option("subject") ?? ""
        guard !subject.utf8.contains(where: " *>".utf8.contains), !".\(subject).".contains("..")
        else {
            throw InvalidTarget(
                "the option subject must be words separated by dots, without spaces or wildcards")
        }
        guard ["password", "token", "credentials"].compactMap(settings.secret).count <= 1 else {
            throw InvalidTarget("set only one of the secrets password, token and credentials")
        }
        self.settings = settings
        usesJetStream = try settings.choice("jetstream", of: ["on", "off"]) != "off"
        login = try settings.login()
        credentials = try settings.secret("credentials").map(NATSCredentials.init)
    }

    func handshake(_ connection: inout BrokerConnection, tls: NIOSSLContext?) async throws
        -> Session
    {
        let greeting = try await connection.readLine()
        guard greeting.hasPrefix("INFO "),
            let info = NATSMessages.decode(NATSMessages.Info.self, greeting.utf8.dropFirst(5))
        else { throw Self.notNATS }
        guard info.headers == true || !usesJetStream else {
            throw SinkFailure("the server does not support headers: use NATS 2.3 or later")
        }
        if let tls {
            guard info.tlsRequired == true || info.tlsAvailable == true else {
                throw SinkFailure("the server does not use TLS")
            }
            try await connection.startTLS(tls)
        } else if info.tlsRequired == true {
            throw SinkFailure("the server requires TLS: use a tls:// URL")
        }
        var connect = NATSMessages.Connect(
            user: login?.user, pass: login?.password, authToken: settings.secret("token"))
        (connect.headers, connect.noResponders) = (usesJetStream, usesJetStream)
        if let credentials, let nonce = info.nonce {
            connect.jwt = credentials.jwt
            connect.nkey = credentials.jwt == nil ? credentials.publicKey : nil
            connect.sig = try credentials.signature(of: nonce)
        }
        let session = Session(payloadMax: info.maxPayload)
        let subscription = usesJetStream ? "SUB \(session.inbox)* 1\r\n" : ""
        let lines = "CONNECT \(try connect.encoded())\r\n\(subscription)PING\r\n"
        connection.write(ByteBuffer(string: lines))
        guard try await readOperation(&connection) == ["PONG"] else { throw Self.notNATS }
        return session
    }

    func publish(
        _ messages: [EventMessage], on connection: inout BrokerConnection, _ session: Session,
        outcomes: inout [DeliveryOutcome?]
    ) async throws {
        let prefix = session.newReplyPrefix()
        var waiting: [String: Int] = [:]
        var output = ByteBuffer()
        for (index, message) in messages.enumerated() {
            let header = usesJetStream ? Self.header("Nats-Msg-Id", message.id) : ""
            // The server would close the connection.
            guard header.utf8.count + message.body.count <= session.payloadMax else {
                outcomes[index] = .refused(
                    "the event exceeds the server's max_payload of \(session.payloadMax) bytes")
                continue
            }
            waiting["\(prefix)\(index)"] = index
            encode(header, message.body, replyTo: "\(prefix)\(index)", into: &output)
        }
        connection.write(output)
        guard usesJetStream else {
            try await awaitProcessing(&connection)
            for index in waiting.values { outcomes[index] = .delivered() }
            return
        }
        while !waiting.isEmpty {
            let (reply, ack) = try await readAck(&connection)
            guard let index = waiting.removeValue(forKey: reply) else { continue }
            outcomes[index] = ack.error.map(outcome) ?? .delivered()
        }
    }

    /// Publishes a message that every stream rejects, which needs no right to JetStream's API.
    /// Plain subscribers get it.
    func probe(_ connection: inout BrokerConnection, _ session: Session) async throws {
        let test = EventMessage.test()
        var output = ByteBuffer()
        encode(
            Self.header("Nats-Expected-Stream", test.id), test.body,
            replyTo: session.newReplyPrefix(), into: &output)
        connection.write(output)
        guard usesJetStream else { return try await awaitProcessing(&connection) }
        let ack = try await readAck(&connection).ack
        if let error = ack.error, error.errCode != PubAck.Failure.unexpectedStream {
            throw SinkFailure(reason(error))
        }
        try await requireCapacity(of: ack.stream, &connection, session)
    }

    /// A stream checks the test's header before its limits, so they are read from its API.
    private func requireCapacity(
        of stream: String, _ connection: inout BrokerConnection, _ session: Session
    ) async throws {
        guard stream.utf8.allSatisfy({ $0 > 0x20 }) else { throw Self.notNATS }
        connection.write(
            ByteBuffer(
                string: "PUB $JS.API.STREAM.INFO.\(stream) \(session.newReplyPrefix()) 0\r\n\r\n"))
        // Deliveries need no right to that API, so a refusal says nothing about them.
        guard let reply = try? await readMessage(&connection),
            let limit = NATSMessages.decode(NATSMessages.StreamInfo.self, reply.body)?.reachedLimit
        else { return }
        throw SinkFailure(
            "the JetStream stream \(settings.sanitized(stream)) has reached its \(limit) and "
                + "refuses new ones: consume its messages, or raise that limit")
    }

    /// The server answers in order, and reports a denied subject before the PONG.
    private func awaitProcessing(_ connection: inout BrokerConnection) async throws {
        connection.write(ByteBuffer(string: "PING\r\n"))
        guard try await readOperation(&connection) == ["PONG"] else { throw Self.notNATS }
    }

    private func outcome(_ error: PubAck.Failure) -> DeliveryOutcome {
        error.errCode == PubAck.Failure.messageTooLarge
            ? .refused(reason(error)) : .failed(reason(error))
    }

    private func reason(_ error: PubAck.Failure) -> String {
        "JetStream: " + settings.sanitized(error.description ?? "the message was not stored")
    }

    private static func header(_ name: String, _ value: String) -> String {
        "NATS/1.0\r\n\(name): \(value)\r\n\r\n"
    }

    private func encode(
        _ header: String, _ body: [UInt8], replyTo: String, into output: inout ByteBuffer
    ) {
        let size = header.utf8.count
        output.writeString(
            usesJetStream
                ? "HPUB \(subject) \(replyTo) \(size) \(size + body.count)\r\n\(header)"
                : "PUB \(subject) \(body.count)\r\n")
        output.writeBytes(body)
        output.writeString("\r\n")
    }

    /// Skips the replies of plain subscribers to the subject, which store nothing.
    private func readAck(
        _ connection: inout BrokerConnection
    ) async throws -> (subject: String, ack: PubAck) {
        let noStream = SinkFailure(
            "no JetStream stream takes the subject \(subject): create one, or check that it has a "
                + "leader. For plain subscribers, set the option jetstream=off")
        while true {
            let reply: Reply
            do {
                reply = try await readMessage(&connection)
            } catch let failure as SinkFailure where failure.reason == settings.timedOut {
                // With a plain subscriber, the server does not report that a stream is missing.
                throw SinkFailure("\(failure.reason): perhaps \(noStream.reason)")
            }
            if reply.header.starts(with: "NATS/1.0 503".utf8) { throw noStream }
            if let ack = NATSMessages.decode(PubAck.self, reply.body) {
                return (reply.subject, ack)
            }
        }
    }

    private func readMessage(_ connection: inout BrokerConnection) async throws -> Reply {
        // MSG SUBJECT SID [REPLY] SIZE, or HMSG SUBJECT SID [REPLY] HEADER-SIZE SIZE.
        let words = try await readOperation(&connection)
        guard words.count >= 4, words[0] == "MSG" || words[0] == "HMSG",
            let size = Int(words[words.count - 1]),
            let headerSize = words[0] == "MSG" ? 0 : Int(words[words.count - 2]), headerSize >= 0
        else { throw Self.notNATS }
        let payload = try await connection.readPayload(size)
        return (String(words[1]), payload.prefix(headerSize), payload.dropFirst(headerSize))
    }

    /// - Returns: The words of the next line that is not the connection's own upkeep.
    private func readOperation(_ connection: inout BrokerConnection) async throws -> [Substring] {
        while true {
            let line = try await connection.readLine()
            let words = line.split(separator: " ")
            switch words.first {
            case "PING": connection.write(ByteBuffer(string: "PONG\r\n"))
            case "INFO", "+OK": continue
            case "-ERR": throw SinkFailure(settings.sanitized(line.dropFirst(5)))
            default: return words
            }
        }
    }
}
