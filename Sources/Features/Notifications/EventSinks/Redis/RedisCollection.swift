import Delivery

/// The key that takes the events, and the command that adds one to it.
struct RedisCollection: Sendable {
    /// Each is named as its option, and as Redis names its type.
    enum Kind: String, CaseIterable { case stream, list, hash }

    let kind: Kind
    let key: String
    private let trimming: [String]

    init(_ settings: SinkSettings) throws(InvalidTarget) {
        let given = Kind.allCases.filter { settings.option($0.rawValue) != nil }
        guard let kind = given.first else {
            throw InvalidTarget("the option stream is required, or instead list or hash")
        }
        guard given.count == 1 else {
            throw InvalidTarget("set only one of the options stream, list and hash")
        }
        let length = try settings.integer("max-length", in: 1...1_000_000_000)
        guard length == nil || kind == .stream else {
            throw InvalidTarget("the option max-length applies only to a stream")
        }
        self.kind = kind
        key = settings.option(kind.rawValue) ?? ""
        trimming = length.map { ["MAXLEN", "~", "\($0)"] } ?? []
    }

    func command(for message: EventMessage) -> [[UInt8]] {
        func bytes(_ words: [String]) -> [[UInt8]] { words.map { Array($0.utf8) } }
        func record(between start: String, _ end: String) -> [UInt8] {
            Array(start.utf8) + message.body[message.record] + Array(end.utf8)
        }
        switch kind {
        case .stream:
            let fields = ["*", "id", message.id, "key", message.key, "event"]
            return bytes(["XADD", key] + trimming + fields) + [message.body]
        case .list:
            let entry = record(between: #"[{"Event":["#, #"],"EventTime":"\#(message.time)"}]"#)
            return bytes(["RPUSH", key]) + [entry]
        case .hash where message.isDeletion: return bytes(["HDEL", key, message.key])
        case .hash:
            return bytes(["HSET", key, message.key]) + [record(between: #"{"Records":["#, "]}")]
        }
    }
}
