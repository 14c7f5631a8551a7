import Core
import NodeSettings
import Wire

/// How a node's HTTP service treats its clients.
package struct HTTPOptions: Sendable {
    /// `TLS_REQUIRED`.
    package var requiresTLS = false
    /// `TRUSTED_PROXIES`.
    package var trustedProxies: [IPRange] = []
    /// `METRICS_TOKEN`; `nil`: `/metrics` is open.
    package var metricsToken: BearerToken?
    /// `METRICS_AUTH`.
    package var metricsAuth: HTTPDeclarations.MetricsAuth?
    /// Of `CONSOLE_ADDRESS`.
    package var consolePort: Int?
    /// `/minio/health/live` fails until the node has been ready: compose files start clients on it.
    package var isLiveOnlyOnceReady = false
    /// See ``StartupHold``.
    package var holdsRequestsAtStart = false

    package init() {}
}
