import Core
import Foundation
import Synchronization

package struct DNSQuestion: Hashable, Sendable {
    package enum RecordType: Int32, Sendable {
        case a = 1
        case aaaa = 28
        case srv = 33
    }

    package let name: String
    package let type: RecordType
}

/// The name servers to query, and the search domains for short names.
package struct ResolverSettings: Sendable {
    /// If not empty, these replace the servers of ``file``.
    var servers: [HostPort]
    /// A resolv.conf(5), which is read for every lookup. Without one there are no search domains.
    var file: String?

    package static let system = ResolverSettings(servers: [], file: "/etc/resolv.conf")

    package static func only(_ server: HostPort) -> ResolverSettings {
        ResolverSettings(servers: [server], file: nil)
    }
}

/// Resolves names with c-ares for ``DNSDiscovery``, and caches the answers.
package final class DNSResolver: Sendable {
    /// The records of a name: addresses with port 0, or the targets of SRV records. Empty if the
    /// name does not exist or has none of the type.
    package typealias Records = Result<[HostPort], DNSError>

    private let settings: ResolverSettings
    private let clocks: any Clocks
    private let cache = Mutex<[DNSQuestion: (records: [HostPort], until: Int64)]>([:])

    package init(settings: ResolverSettings, clocks: any Clocks) {
        self.settings = settings
        self.clocks = clocks
    }

    /// - Returns: An entry for each question, within ``DiscoveryLimits/dnsLookupTimeout``.
    package func find(_ questions: [DNSQuestion]) async -> [DNSQuestion: Records] {
        let now = Int64(clocks.monotonic.milliseconds)
        var found: [DNSQuestion: Records] = cache.withLock { entries in
            entries = entries.filter { now < $0.value.until }
            return entries.mapValues { .success($0.records) }
        }
        for (question, result) in await query(Set(questions).subtracting(found.keys)) {
            found[question] = result.map(\.records)
            guard case .success(let answer) = result else { continue }
            let ttl = min(max(answer.ttl, DiscoveryLimits.dnsTTLMin), DiscoveryLimits.dnsTTLMax)
            let until = Int64(clocks.monotonic.milliseconds) + Int64(ttl.wholeMilliseconds)
            cache.withLock { $0[question] = (answer.records, until) }
        }
        return found
    }

    /// Runs on a thread of its own, because it waits for sockets.
    private func query(_ questions: Set<DNSQuestion>) async -> DNSExchange.Results {
        guard !questions.isEmpty else { return [:] }
        let isCancelled = Atomic(false)
        return await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                Thread.detachNewThread { [settings] in
                    let results = DNSExchange(settings).run(questions) {
                        isCancelled.load(ordering: .relaxed)
                    }
                    continuation.resume(returning: results)
                }
            }
        } onCancel: {
            isCancelled.store(true, ordering: .relaxed)
        }
    }
}
