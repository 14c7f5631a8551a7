import CAres
import Core
import Foundation
import NIOCore

/// One blocking batch of queries, on a c-ares channel of its own. Each batch therefore reads
/// resolv.conf again, and has a new source port.
final class DNSExchange {
    struct Answer: Sendable {
        var records: [HostPort] = []
        /// Zero for SRV records and negative answers, whose TTL c-ares 1.18 does not report.
        var ttl: Duration = .zero
    }

    typealias Results = [DNSQuestion: Result<Answer, DNSError>]

    private let settings: ResolverSettings
    private var channel: ares_channel?
    private var results: Results = [:]

    init(_ settings: ResolverSettings) { self.settings = settings }

    func run(_ questions: Set<DNSQuestion>, isCancelled: () -> Bool) -> Results {
        let deadline = ContinuousClock.now + DiscoveryLimits.dnsLookupTimeout
        var status = open()
        var waiting = Array(questions)
        while status == ARES_SUCCESS, results.count < questions.count {
            let inFlight = questions.count - waiting.count - results.count
            if isCancelled() || .now >= deadline {
                status = ARES_ETIMEOUT
            } else if inFlight < DiscoveryLimits.dnsQueriesMax, let next = waiting.popLast() {
                send(next)
            } else {
                processSockets()
            }
        }
        // This also ends the queries in flight.
        if let channel { ares_destroy(channel) }
        for question in waiting { results[question] = .failure(error(status, question)) }
        return results
    }

    private func open() -> Int32 {
        var options = ares_options()
        options.flags = ARES_FLAG_EDNS | ARES_FLAG_NOALIASES
        if settings.file == nil { options.flags |= ARES_FLAG_NOSEARCH }
        // With no other server to try, report the error that this one returns.
        if settings.servers.count == 1 { options.flags |= ARES_FLAG_NOCHECKRESP }
        options.timeout = Int32(DiscoveryLimits.dnsQueryTimeout.wholeMilliseconds)
        options.tries = Int32(DiscoveryLimits.dnsTries)
        options.ednspsz = Int32(DiscoveryLimits.dnsDatagramBytes)
        options.resolvconf_path = strdup(settings.file ?? "/dev/null")
        defer { free(options.resolvconf_path) }
        let status = ares_init_options(
            &channel, &options,
            ARES_OPT_FLAGS | ARES_OPT_TIMEOUTMS | ARES_OPT_TRIES | ARES_OPT_EDNSPSZ
                | ARES_OPT_RESOLVCONF)
        guard status == ARES_SUCCESS, !settings.servers.isEmpty else { return status }
        do {
            // A server may be given by name, which the system looks up.
            let servers = try settings.servers.map { server in
                let address = try SocketAddress.makeAddressResolvingHost(server.host, port: 0)
                return "\(HostPort(host: address.ipAddress ?? "", port: server.port))"
            }
            return ares_set_servers_ports_csv(channel, servers.joined(separator: ","))
        } catch {
            return ARES_ENOTFOUND
        }
    }

    private func send(_ question: DNSQuestion) {
        typealias Completion = (Int32, UnsafePointer<UInt8>?, Int32) -> Void
        let completion = UnsafeMutablePointer<Completion>.allocate(capacity: 1)
        completion.initialize { [self] status, reply, count in
            var answer = Answer()
            let status =
                status == ARES_SUCCESS
                ? Self.parse(reply, count, question.type, into: &answer) : status
            results[question] =
                [ARES_SUCCESS, ARES_ENODATA, ARES_ENOTFOUND].contains(status)
                ? .success(answer) : .failure(error(status, question))
        }
        let internetClass: Int32 = 1
        // c-ares calls back exactly once, at the latest when the channel is destroyed.
        ares_search(
            channel, question.name, internetClass, question.type.rawValue,
            { context, status, _, reply, count in
                let completion = context?.assumingMemoryBound(to: Completion.self)
                completion?.move()(status, reply, count)
                completion?.deallocate()
            }, completion)
    }

    /// Waits up to a tenth of a second, and lets c-ares read replies and repeat queries.
    private func processSockets() {
        let countMax = Int(ARES_GETSOCK_MAXNUM)
        var sockets = [ares_socket_t](repeating: ARES_SOCKET_BAD, count: countMax)
        let bits = ares_getsock(channel, &sockets, ARES_GETSOCK_MAXNUM)
        var polled = sockets.enumerated().map { index, socket in
            let isWriting = bits & (1 << (index + countMax)) != 0
            return pollfd(
                fd: socket, events: Int16(isWriting ? POLLIN | POLLOUT : POLLIN), revents: 0)
        }
        poll(&polled, nfds_t(countMax), 100)
        for one in polled where one.revents != 0 {
            ares_process_fd(
                channel, Int32(one.revents) & ~POLLOUT != 0 ? one.fd : ARES_SOCKET_BAD,
                Int32(one.revents) & POLLOUT != 0 ? one.fd : ARES_SOCKET_BAD)
        }
        ares_process_fd(channel, ARES_SOCKET_BAD, ARES_SOCKET_BAD)
    }

    private static func parse(
        _ reply: UnsafePointer<UInt8>?, _ length: Int32, _ type: DNSQuestion.RecordType,
        into answer: inout Answer
    ) -> Int32 {
        var count = Int32(DiscoveryLimits.dnsAddressesMax)
        var addresses: [(address: SocketAddress, ttl: Int32)] = []
        let status: Int32
        switch type {
        case .a:
            var records = [ares_addrttl](repeating: ares_addrttl(), count: Int(count))
            status = ares_parse_a_reply(reply, length, nil, &records, &count)
            addresses = records.prefix(Int(count)).map { record in
                var address = sockaddr_in()
                address.sin_addr = record.ipaddr
                return (SocketAddress(address), record.ttl)
            }
        case .aaaa:
            var records = [ares_addr6ttl](repeating: ares_addr6ttl(), count: Int(count))
            status = ares_parse_aaaa_reply(reply, length, nil, &records, &count)
            addresses = records.prefix(Int(count)).map { record in
                var address = sockaddr_in6()
                address.sin6_addr = unsafeBitCast(record.ip6addr, to: in6_addr.self)
                return (SocketAddress(address), record.ttl)
            }
        case .srv:
            var first: UnsafeMutablePointer<ares_srv_reply>?
            status = ares_parse_srv_reply(reply, length, &first)
            defer { ares_free_data(first) }
            var next = first
            while let record = next?.pointee {
                // A target of "." means that the service is not available (RFC 2782).
                answer.records += [HostPort("\(String(cString: record.host)):\(record.port)")]
                    .compactMap { $0 }
                next = record.next
            }
        }
        guard status == ARES_SUCCESS else { return status }
        answer.records += addresses.compactMap(\.address.ipAddress).map {
            HostPort(host: $0, port: 0)
        }
        answer.ttl = .seconds(addresses.map(\.ttl).min() ?? 0)
        return status
    }

    private func error(_ status: Int32, _ question: DNSQuestion) -> DNSError {
        let codes: [Int32: String] = [
            ARES_EFORMERR: "FORMERR", ARES_ESERVFAIL: "SERVFAIL", ARES_ENOTIMP: "NOTIMP",
            ARES_EREFUSED: "REFUSED",
        ]
        if let code = codes[status] { return .refused(question.name, code: code) }
        let reason =
            switch status {
            case ARES_ETIMEOUT, ARES_EDESTRUCTION: "timed out"
            case ARES_ECONNREFUSED: "the connection or the query was refused"
            case ARES_ENOTFOUND: "the server's name does not resolve"
            default: String(cString: ares_strerror(status))
            }
        let servers = settings.servers.map { "\($0): " }.joined()
        return .noResponse(question.name, reason: servers + reason)
    }
}
