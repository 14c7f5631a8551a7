import Core
import NIOCore
import NIOPosix
import Synchronization

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#elseif canImport(Darwin)
    import Darwin
#endif

/// Where hosts are, for connections to nodes.
///
/// The system is asked anew for each connection, since nodes move. It may take many seconds to
/// answer (a name server is down, a name is nobody's), so each name has a thread of its own while
/// it is looked up, and who waits longer than ``WireLimits/lookupPatience`` gets what the name
/// meant last.
final class HostNames: Sendable {
    /// Finds the addresses of a host, in order of preference. Blocks.
    typealias LookUp = @Sendable (String) throws -> [SocketAddress]

    private enum Place { case first, next, full }

    private struct State {
        /// What names meant last.
        var known: [String: [SocketAddress]] = [:]
        /// Names that are being looked up, and who waits for them.
        var waiting: [String: [EventLoopPromise<[SocketAddress]>]] = [:]

        mutating func queue(
            _ promise: EventLoopPromise<[SocketAddress]>, for host: String
        ) -> Place {
            if let count = waiting[host]?.count {
                guard count < WireLimits.lookupWaitersMax else { return .full }
                waiting[host]?.append(promise)
                return .next
            }
            guard waiting.count < WireLimits.lookupsMax else { return .full }
            waiting[host] = [promise]
            return .first
        }

        /// Where there are too many names, all are forgotten: they only ever stand in.
        mutating func keep(_ addresses: [SocketAddress], of host: String) {
            if known[host] == nil, known.count >= WireLimits.hostNamesMax { known = [:] }
            known[host] = addresses
        }
    }

    /// The process's own.
    static let shared = HostNames { try HostNames.askSystem($0) }

    private let lookUp: LookUp
    private let state = Mutex(State())

    init(lookUp: @escaping LookUp) { self.lookUp = lookUp }

    /// - Parameter host: A name, or an address, which is never looked up.
    /// - Returns: Addresses in order of preference, or a ``HostNameError``.
    func find(
        _ host: String, port: Int, on loop: any EventLoop
    ) -> EventLoopFuture<[SocketAddress]> {
        if let address = try? SocketAddress(ipAddress: host, port: port) {
            return loop.makeSucceededFuture([address])
        }
        return find(host, on: loop).map { addresses in
            addresses.map { address in
                var place = address
                place.port = port
                return place
            }
        }
    }

    private func find(_ host: String, on loop: any EventLoop) -> EventLoopFuture<[SocketAddress]> {
        let promise = loop.makePromise(of: [SocketAddress].self)
        let (place, known) = state.withLock { state in
            (state.queue(promise, for: host), state.known[host])
        }
        let standIn: Result<[SocketAddress], any Error> =
            if let known { .success(known) } else { .failure(HostNameError.noAnswer(host)) }
        switch place {
        case .full:
            promise.completeWith(standIn)
            return promise.futureResult
        case .first: begin(host)
        case .next: break
        }
        // Whichever comes first counts.
        let timer = loop.scheduleTask(in: WireLimits.lookupPatience) {
            promise.completeWith(standIn)
        }
        promise.futureResult.whenComplete { _ in timer.cancel() }
        return promise.futureResult
    }

    private func begin(_ host: String) {
        let thread = DiskThread(name: "name-lookup", jobCountMax: 1)
        let isTaken = thread.offer { [self] in end(host, Result { try lookUp(host) }) }
        precondition(isTaken, "a new thread takes a job")
        thread.stop()
    }

    private func end(_ host: String, _ found: Result<[SocketAddress], any Error>) {
        let waiting = state.withLock { state in
            if case .success(let addresses) = found { state.keep(addresses, of: host) }
            return state.waiting.removeValue(forKey: host) ?? []
        }
        for promise in waiting { promise.completeWith(found) }
    }
}

extension HostNames {
    /// `/etc/hosts`, then the name servers.
    private static func askSystem(_ host: String) throws -> [SocketAddress] {
        var hints = addrinfo()
        hints.ai_protocol = CInt(IPPROTO_TCP)
        var list: UnsafeMutablePointer<addrinfo>?
        let code = getaddrinfo(host, nil, &hints, &list)
        guard code == 0 else {
            throw HostNameError.unknown(host, reason: String(cString: gai_strerror(code)))
        }
        defer { freeaddrinfo(list) }
        var addresses: [SocketAddress] = []
        var next = list
        while let entry = next?.pointee {
            next = entry.ai_next
            guard let address = UnsafeRawPointer(entry.ai_addr) else { continue }
            switch entry.ai_family {
            case AF_INET:
                addresses.append(SocketAddress(address.load(as: sockaddr_in.self), host: host))
            case AF_INET6:
                addresses.append(SocketAddress(address.load(as: sockaddr_in6.self), host: host))
            default: break
            }
        }
        return addresses
    }
}

/// Why a host is not found; the caller tries again later.
enum HostNameError: Error, Equatable, CustomStringConvertible {
    /// The system says so.
    case unknown(String, reason: String)
    /// The system takes long, and the host was not found before.
    case noAnswer(String)

    var description: String {
        switch self {
        case .unknown(let host, let reason): "cannot resolve '\(host)': \(reason)"
        case .noAnswer(let host):
            "DNS lookup of '\(host)' timed out: check /etc/resolv.conf"
        }
    }
}

/// Answers what NIO asks to make one connection.
struct NameResolver: Resolver, Sendable {
    let loop: any EventLoop

    /// IPv6 too: the system has put all in order.
    func initiateAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
        HostNames.shared.find(host, port: port, on: loop)
    }

    func initiateAAAAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
        loop.makeSucceededFuture([])
    }

    /// A lookup goes on, for the next connection.
    func cancelQueries() {}
}
