import Foundation

/// The JSON documents of the NATS client protocol and of JetStream, as far as a publisher needs.
enum NATSMessages {
    struct Info: Decodable {
        let maxPayload: Int
        let headers: Bool?
        let tlsRequired: Bool?
        let tlsAvailable: Bool?
        let nonce: String?
    }

    struct Connect: Encodable {
        let name = "dstorage"
        let lang = "swift"
        let verbose = false
        let pedantic = false
        var headers = true
        /// A subject without a stream gets status 503 instead of no reply.
        var noResponders = true
        var user: String?
        var pass: String?
        var authToken: String?
        var jwt: String?
        var nkey: String?
        var sig: String?

        func encoded() throws -> String {
            let encoder = JSONEncoder()
            encoder.keyEncodingStrategy = .convertToSnakeCase
            return String(decoding: try encoder.encode(self), as: UTF8.self)
        }
    }

    struct PubAck: Decodable {
        struct Failure: Decodable {
            static let messageTooLarge = 10054
            static let unexpectedStream = 10060

            let errCode: Int?
            let description: String?
        }

        let stream: String
        let error: Failure?
    }

    struct StreamInfo: Decodable {
        struct Configuration: Decodable {
            let maxMsgs, maxBytes: Int
            let discard: String
        }

        struct State: Decodable { let messages, bytes: Int }

        /// Less than any event has.
        private static let eventBytesMin = 512

        let config: Configuration
        let state: State

        /// The limit by which the stream refuses every further event.
        var reachedLimit: String? {
            guard config.discard == "new" else { return nil }
            if config.maxMsgs > 0, state.messages >= config.maxMsgs { return "maximum messages" }
            let isFull = config.maxBytes > 0 && state.bytes > config.maxBytes - Self.eventBytesMin
            return isFull ? "maximum bytes" : nil
        }
    }

    /// - Returns: `nil` if the bytes are not such a document.
    static func decode<Value: Decodable>(_: Value.Type, _ bytes: some Sequence<UInt8>) -> Value? {
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        return try? decoder.decode(Value.self, from: Data(bytes))
    }
}
