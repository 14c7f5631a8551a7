import Cloud
import Core
import Synchronization

/// A caching stub resolver for ``DNSDiscovery``. It applies search domains, tries several servers,
/// follows aliases, and falls back to TCP for truncated replies.
///
/// The system's resolver is not used because it cannot be pointed at another server, blocks, and
/// does not expose TTLs.
package final class DNSResolver: Sendable {
    private let fixedSettings: ResolverSettings?
    private let transport: any DNSTransport
    private let clocks: any Clocks
    private let makeQueryID: @Sendable () -> UInt16
    private let cache = Mutex(DNSCache())

    /// - Parameters:
    ///   - settings: With `nil`, /etc/resolv.conf is read for every lookup.
    ///   - makeQueryID: Returns a random query id. The id and the source port are all that a
    ///     spoofer has to guess.
    package init(
        settings: ResolverSettings?, transport: any DNSTransport, clocks: any Clocks,
        makeQueryID: @escaping @Sendable () -> UInt16 = { UInt16.random(in: 0...UInt16.max) }
    ) {
        fixedSettings = settings
        self.transport = transport
        self.clocks = clocks
        self.makeQueryID = makeQueryID
    }

    /// The settings and deadline that all queries of one lookup share.
    private struct Search {
        let settings: ResolverSettings
        let deadline: MonotonicTime
    }

    /// Looks `name` up under its search domains.
    ///
    /// - Returns: The records in any order; empty if the name does not exist or has none of the
    ///   type.
    /// - Throws: ``DNSError`` if no server gave a definite answer.
    package func find(
        _ name: String, _ type: DNSQuestion.RecordType
    ) async throws(DNSError) -> [DNSDatum] {
        let settings = if let fixedSettings { fixedSettings } else { try ResolverSettings.system() }
        let limit = DiscoveryLimits.dnsLookupTimeout.wholeMilliseconds
        let search = Search(
            settings: settings,
            deadline: MonotonicTime(milliseconds: clocks.monotonic.milliseconds + limit))
        for candidate in settings.candidates(of: name) {
            let data = try await follow(DNSQuestion(name: candidate, type: type), search)
            if !data.isEmpty { return data }
        }
        return []
    }

    private func follow(
        _ question: DNSQuestion, _ search: Search
    ) async throws(DNSError) -> [DNSDatum] {
        var next = question
        for _ in 0...DiscoveryLimits.dnsAliasesMax {
            switch try await answer(next, search) {
            case .found(let data, _): return data
            case .negative: return []
            case .alias(let name, _): next = DNSQuestion(name: name, type: question.type)
            }
        }
        throw .aliasLoop("\(question.name)")
    }

    private func answer(
        _ question: DNSQuestion, _ search: Search
    ) async throws(DNSError) -> DNSAnswer {
        let now = clocks.monotonic
        if let known = cache.withLock({ $0.answer(question, now) }) { return known }
        let answer = try await query(question, search)
        cache.withLock { $0.insert(answer, to: question, clocks.monotonic) }
        return answer
    }

    /// Tries the servers in order, going through the list up to ``DiscoveryLimits/dnsTries`` times.
    private func query(
        _ question: DNSQuestion, _ search: Search
    ) async throws(DNSError) -> DNSAnswer {
        var last = DNSError.noResponse("\(question.name)", reason: "timed out")
        for _ in 0..<DiscoveryLimits.dnsTries {
            for server in search.settings.servers {
                if Task.isCancelled { throw .cancelled }
                do throws(DNSError) {
                    return try await query(question, server, search)
                } catch {
                    if case .aliasLoop = error { throw error }
                    last = error
                }
            }
        }
        throw last
    }

    private func query(
        _ question: DNSQuestion, _ server: HostPort, _ search: Search
    ) async throws(DNSError) -> DNSAnswer {
        let reply: DNSReply
        do throws(DNSTransportError) {
            reply = try await exchange(question, server, search)
        } catch {
            throw .noResponse("\(question.name)", reason: "\(server): \(error)")
        }
        return try DNSAnswer(reply, to: question)
    }

    /// Sends the query over UDP, and again over TCP if the reply is truncated.
    private func exchange(
        _ question: DNSQuestion, _ server: HostPort, _ search: Search
    ) async throws(DNSTransportError) -> DNSReply {
        let id = makeQueryID()
        let query = DNSMessage.query(id: id, question)
        for isStream in [false, true] {
            let now = clocks.monotonic
            guard now < search.deadline else { throw .timedOut }
            let left = search.deadline.milliseconds - now.milliseconds
            let bytes = try await transport.exchange(
                query, with: server, isStream: isStream,
                within: min(.milliseconds(left), DiscoveryLimits.dnsQueryTimeout)
            ) { DNSMessage.parse($0)?.answers(question, id: id) ?? false }
            guard let reply = DNSMessage.parse(bytes) else { throw .failed("malformed response") }
            if !reply.isTruncated { return reply }
        }
        throw .failed("response truncated even over TCP")
    }
}

/// Caches answers for their TTL. When full, it drops the expired entries, or all if none has
/// expired.
struct DNSCache: Sendable {
    private struct Entry {
        let answer: DNSAnswer
        let until: MonotonicTime
    }

    private var entries: [DNSQuestion: Entry] = [:]

    var count: Int { entries.count }

    func answer(_ question: DNSQuestion, _ now: MonotonicTime) -> DNSAnswer? {
        guard let entry = entries[question], now < entry.until else { return nil }
        return entry.answer
    }

    mutating func insert(_ answer: DNSAnswer, to question: DNSQuestion, _ now: MonotonicTime) {
        if entries.count >= DiscoveryLimits.dnsCacheMax {
            entries = entries.filter { now < $0.value.until }
            if entries.count >= DiscoveryLimits.dnsCacheMax { entries.removeAll() }
        }
        let until = now.milliseconds + answer.ttl.wholeMilliseconds
        entries[question] = Entry(answer: answer, until: MonotonicTime(milliseconds: until))
    }
}
