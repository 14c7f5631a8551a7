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

/// Resolves host names for connections to other nodes, without blocking an event loop.
///
/// Each connection triggers a new lookup, because addresses change. A lookup can take many seconds
/// if a name server is down or the name does not exist, so each name is resolved on its own thread.
/// A caller that has waited ``WireLimits/lookupTimeout`` gets the last known addresses.
final class HostResolver: Sendable {
    /// Finds the addresses of a host, in order of preference. Blocks.
    typealias LookUp = @Sendable (String) throws -> [SocketAddress]

    /// The result of queueing a caller: it must start the lookup, it joins a lookup in progress, or
    /// a limit has been reached.
    private enum QueueResult { case first, next, full }

    private struct State {
        /// The last addresses that each name resolved to.
        var known: [String: [SocketAddress]] = [:]
        /// The lookups in progress, with the callers that wait for each.
        var waiting: [String: [EventLoopPromise<[SocketAddress]>]] = [:]

        mutating func queue(
            _ promise: EventLoopPromise<[SocketAddress]>, for host: String
        ) -> QueueResult {
            if let count = waiting[host]?.count {
                guard count < WireLimits.lookupWaitersMax else { return .full }
                waiting[host]?.append(promise)
                return .next
            }
            guard waiting.count < WireLimits.lookupsMax else { return .full }
            waiting[host] = [promise]
            return .first
        }

        /// Caches addresses. A full cache is cleared, which is safe because it is only a fallback.
        mutating func cache(_ addresses: [SocketAddress], of host: String) {
            if known[host] == nil, known.count >= WireLimits.hostNamesMax { known = [:] }
            known[host] = addresses
        }
    }

    /// The process-wide instance, which uses the system resolver.
    static let shared = HostResolver { try HostResolver.resolveWithSystem($0) }

    private let lookUp: LookUp
    private let state = Mutex(State())

    init(lookUp: @escaping LookUp) { self.lookUp = lookUp }

    /// - Parameter host: A host name, or an IP address, which needs no lookup.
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
        let fallback: Result<[SocketAddress], any Error> =
            if let known { .success(known) } else { .failure(HostNameError.timedOut(host)) }
        switch place {
        case .full:
            promise.completeWith(fallback)
            return promise.futureResult
        case .first: begin(host)
        case .next: break
        }
        // The lookup and the timer race to complete the promise, and the first one wins.
        let timer = loop.scheduleTask(in: WireLimits.lookupTimeout) {
            promise.completeWith(fallback)
        }
        promise.futureResult.whenComplete { _ in timer.cancel() }
        return promise.futureResult
    }

    private func begin(_ host: String) {
        let thread = DiskThread(name: "name-lookup", jobCountMax: 1)
        let isAccepted = thread.offer { [self] in end(host, Result { try lookUp(host) }) }
        precondition(isAccepted, "a new thread must accept a job")
        thread.stop()
    }

    private func end(_ host: String, _ found: Result<[SocketAddress], any Error>) {
        let waiting = state.withLock { state in
            if case .success(let addresses) = found { state.cache(addresses, of: host) }
            return state.waiting.removeValue(forKey: host) ?? []
        }
        for promise in waiting { promise.completeWith(found) }
    }
}

extension HostResolver {
    /// Calls `getaddrinfo`, which consults `/etc/hosts` and then the name servers.
    private static func resolveWithSystem(_ host: String) throws -> [SocketAddress] {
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

/// The reason that a host name was not resolved. The caller retries later.
enum HostNameError: Error, Equatable, CustomStringConvertible {
    /// The system resolver returned an error.
    case unknown(String, reason: String)
    /// The lookup timed out or could not be queued, and no addresses are cached.
    case timedOut(String)

    var description: String {
        switch self {
        case .unknown(let host, let reason): "cannot resolve '\(host)': \(reason)"
        case .timedOut(let host):
            "DNS lookup of '\(host)' timed out: check /etc/resolv.conf"
        }
    }
}

/// Adapts `HostResolver` to NIO's `Resolver`, for one connection attempt.
struct NameResolver: Resolver, Sendable {
    let loop: any EventLoop

    /// Returns IPv6 addresses too, to preserve the system's order of preference.
    func initiateAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
        HostResolver.shared.find(host, port: port, on: loop)
    }

    func initiateAAAAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
        loop.makeSucceededFuture([])
    }

    /// Does nothing: the lookup continues, so that the next connection can use its result.
    func cancelQueries() {}
}
