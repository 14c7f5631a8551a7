import Core
import NodeSettings
import Wire

/// How a node's HTTP service treats its clients.
package struct HTTPOptions: Sendable {
    /// Whether clients must use HTTPS (`TLS_REQUIRED`).
    package var requiresTLS = false
    /// The peers whose `X-Forwarded-…` headers are believed (`TRUSTED_PROXIES`).
    package var trustedProxies: [IPRange] = []
    /// The bearer token for `/metrics` (`METRICS_TOKEN`); `nil` if none is required.
    package var metricsToken: BearerToken?
    /// How a scrape of the metrics authenticates (`METRICS_AUTH`).
    package var metricsAuth: HTTPDeclarations.MetricsAuth?
    /// The port of `CONSOLE_ADDRESS`.
    package var consolePort: Int?
    /// `/minio/health/live` fails until the node has been ready: compose files start clients on it.
    package var isLiveOnlyOnceReady = false
    /// See ``StartupHold``.
    package var holdsRequestsAtStart = false

    package init() {}
}
