import Core

/// The limits, rates and timeouts of peer discovery. A *round* is one query of one source, and may
/// take several API calls.
package enum DiscoveryLimits {
    /// Addresses that are kept and tried.
    package static let candidatesMax = 256
    /// Rejected entries of one source that a report shows.
    package static let leftOutMax = 1000
    /// Peers of one source that are remembered.
    package static let peersMax = 10_000
    package static let sourcesMax = 16

    /// Calls to an API with a quota, in any 60 s.
    package static let callsPerMinuteMax = 10
    /// The pause after a successful round of a source with a quota, if its result has changed
    /// within ``settlingTime``. It is multiplied by the number of API calls that the round took (at
    /// least one), and then lengthened by ``jitter``.
    package static let unsettledPause = Duration.seconds(6)
    /// The same pause once its result has been unchanged for ``settlingTime``.
    package static let settledPause = Duration.seconds(60)
    package static let settlingTime = Duration.seconds(300)
    /// Random jitter lengthens a pause by up to this fraction.
    package static let jitter = 0.25
    /// The pause after a successful round of a source that costs network traffic but has no quota
    /// (``DiscoveryCost/packets``), such as DNS. It is fixed: neither the number of calls nor
    /// jitter lengthens it.
    package static let packetsPause = Duration.seconds(1)
    /// The backoff after errors, used with full jitter.
    package static let backoff = Backoff(from: .seconds(1), to: .seconds(60))
    /// Consecutive errors that do not lengthen the backoff. A cluster can then form even if every
    /// second call fails. ``callsPerMinuteMax`` still applies.
    package static let quickTries = 3

    /// Names that are looked up, and addresses of one name.
    package static let dnsNamesMax = 16
    package static let dnsAddressesMax = 256
    /// SRV targets whose addresses are looked up.
    package static let dnsTargetsMax = 64
    /// Queries in flight.
    package static let dnsQueriesMax = 64
    /// The timeout for resolving all SRV names, and again for all hosts.
    package static let dnsLookupTimeout = Duration.seconds(5)
    /// The timeout of the first query to one server. c-ares doubles it for the next try.
    package static let dnsQueryTimeout = Duration.seconds(1)
    /// How many times each server is tried.
    package static let dnsTries = 2
    /// The largest UDP payload that passes every network unfragmented (DNS Flag Day 2020).
    package static let dnsDatagramBytes = 1232
    /// Bounds on how long an answer is cached, whatever its TTL. The upper bound is short because
    /// nodes that start together must find each other soon. The upstream resolver has its own
    /// cache.
    package static let dnsTTLMin = Duration.seconds(1)
    package static let dnsTTLMax = Duration.seconds(10)

    /// Asserts the relations between the limits. A test runs it.
    package static func check() {
        precondition(
            unsettledPause * callsPerMinuteMax >= .seconds(60),
            "the pause per API call must keep the rate within the per-minute limit")
        precondition(
            backoff.initial <= backoff.maximum, "the initial backoff must not exceed the maximum")
        precondition(
            dnsQueryTimeout * 3 < dnsLookupTimeout,
            "the DNS lookup timeout must allow one query to each of three servers"
        )
        precondition(dnsTTLMin < dnsTTLMax, "the minimum DNS TTL must be below the maximum")
    }
}
