import Core
import NIOCore
import NIOPosix
import Synchronization

/// A zone as a dictionary, answered as a server does.
struct DNSZone: Sendable {
    enum Data: Sendable {
        case a(String)
        case cname(String)
        case srv(String, Int)
    }

    var records: [String: [Data]] = [:]
    var ttl: UInt32 = 60
    /// The TTL of the SOA record in a negative response.
    var negativeTTL: UInt32 = 60

    func reply(to query: [UInt8], isTruncated: Bool = false) -> [UInt8] {
        let (name, type, question) = Self.question(in: query)
        var answers: [UInt8] = []
        var count = 0
        var at = name
        var chain = 0
        while chain < 3, case .cname(let target)? = records[at]?.first {
            answers += record(at, 5, Self.encoded(target))
            count += 1
            chain += 1
            at = target
        }
        for datum in records[at] ?? [] {
            switch datum {
            case .a(let text) where type == 1:
                answers += record(at, 1, text.split(separator: ".").map { UInt8($0)! })
            case .srv(let target, let port) where type == 33:
                answers += record(
                    at, 33,
                    [0, 1, 0, 1, UInt8(port >> 8), UInt8(port & 255)] + Self.encoded(target))
            default: continue
            }
            count += 1
        }
        let exists = records[name] != nil
        let code: UInt8 = exists ? 0 : 3
        var authority: [UInt8] = []
        if count == 0 {
            authority = [0] + [0, 6, 0, 1] + Self.big(negativeTTL)
            let data = [UInt8](repeating: 0, count: 18) + Self.big(negativeTTL)
            authority += [0, UInt8(data.count)] + data
        }
        let header: [UInt8] = [
            query[0], query[1], isTruncated ? 0x83 : 0x81, 0x80 | code, 0, 1, 0, UInt8(count), 0,
            count == 0 ? 1 : 0, 0, 0,
        ]
        return [header, question, answers, authority].flatMap { $0 }
    }

    private func record(_ name: String, _ type: UInt8, _ data: [UInt8]) -> [UInt8] {
        let length: [UInt8] = [UInt8(data.count >> 8), UInt8(data.count & 255)]
        return [Self.encoded(name), [0, type, 0, 1], Self.big(ttl), length, data].flatMap { $0 }
    }

    static func question(in query: [UInt8]) -> (name: String, type: UInt8, bytes: [UInt8]) {
        var labels: [String] = []
        var at = 12
        while query[at] > 0 {
            let end = at + 1 + Int(query[at])
            labels.append(String(decoding: query[(at + 1)..<end], as: UTF8.self))
            at = end
        }
        return (
            labels.joined(separator: ".").lowercased(), query[at + 2], Array(query[12...at + 4])
        )
    }

    static func big(_ number: UInt32) -> [UInt8] {
        [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: number >> $0) }
    }

    static func encoded(_ name: String) -> [UInt8] {
        name.split(separator: ".").flatMap { [UInt8($0.utf8.count)] + Array($0.utf8) } + [0]
    }
}

/// A server on a loopback port, for UDP and TCP. It records the questions.
final class ScriptedDNS: Sendable {
    typealias Script = @Sendable (_ query: [UInt8], _ isStream: Bool) -> [[UInt8]]

    private let script: Script
    private let log = Mutex<[String]>([])
    private let channels = Mutex<[any Channel]>([])

    /// `protocol name type`, in order.
    var questions: [String] { log.withLock { $0 } }
    var address: HostPort {
        HostPort(host: "127.0.0.1", port: channels.withLock { $0[0].localAddress?.port ?? 0 })
    }

    init(_ script: @escaping Script) async throws {
        self.script = script
        let group = MultiThreadedEventLoopGroup.singleton
        let stream = try await ServerBootstrap(group: group)
            .childChannelInitializer { $0.pipeline.addHandler(StreamHandler(self)) }
            .bind(host: "127.0.0.1", port: 0).get()
        let datagrams = try await DatagramBootstrap(group: group)
            .channelInitializer { $0.pipeline.addHandler(DatagramHandler(self)) }
            .bind(to: stream.localAddress!).get()
        channels.withLock { $0 = [stream, datagrams] }
    }

    func close() { for channel in channels.withLock({ $0 }) { channel.close(promise: nil) } }

    private func replies(to query: ByteBuffer, isStream: Bool) -> [ByteBuffer] {
        let (name, type, _) = DNSZone.question(in: Array(buffer: query))
        log.withLock { $0.append("\(isStream ? "tcp" : "udp") \(name) \(type)") }
        return script(Array(buffer: query), isStream).map { ByteBuffer(bytes: $0) }
    }

    private final class DatagramHandler: ChannelInboundHandler, Sendable {
        typealias InboundIn = AddressedEnvelope<ByteBuffer>
        let server: ScriptedDNS

        init(_ server: ScriptedDNS) { self.server = server }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let query = unwrapInboundIn(data)
            for reply in server.replies(to: query.data, isStream: false) {
                let envelope = InboundIn(remoteAddress: query.remoteAddress, data: reply)
                context.channel.writeAndFlush(envelope, promise: nil)
            }
        }
    }

    /// Replies in two pieces.
    private final class StreamHandler: ChannelInboundHandler, Sendable {
        typealias InboundIn = ByteBuffer
        let server: ScriptedDNS

        init(_ server: ScriptedDNS) { self.server = server }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            var buffer = unwrapInboundIn(data)
            while let query = buffer.readLengthPrefixedSlice(as: UInt16.self) {
                for reply in server.replies(to: query, isStream: true) {
                    for piece in [ByteBuffer(integer: UInt16(reply.readableBytes)), reply] {
                        context.channel.writeAndFlush(piece, promise: nil)
                    }
                }
            }
        }
    }
}
