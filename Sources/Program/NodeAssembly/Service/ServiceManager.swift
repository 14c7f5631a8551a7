import Core
import Foundation
import Logging
import ServiceLifecycle

/// Notifies the service manager that started this process of the node's start, liveness and status
/// (systemd's `Type=notify` and `WatchdogSec=`).
struct ServiceManager: Sendable {
    private let socket: NotifySocket
    /// The timeout of the service manager's watchdog; `nil` if it has none.
    let watchdog: Duration?
    private let clocks: any Clocks
    private let logger: Logger

    /// - Returns: `nil` if `NOTIFY_SOCKET` is unset or cannot be used.
    init?(environment: [String: String], clocks: any Clocks, logger: Logger) {
        guard let address = environment["NOTIFY_SOCKET"], !address.isEmpty else { return nil }
        do {
            socket = try NotifySocket(address: address)
        } catch {
            logger.warning(
                "cannot open the service manager's socket", metadata: ["error": "\(error)"])
            return nil
        }
        watchdog = Self.watchdog(environment, process: getpid())
        self.clocks = clocks
        self.logger = logger
    }

    /// Polls `facts` and sends notifications until cancelled. If `facts` hangs, the pings stop, so
    /// the watchdog treats the node as hung.
    func run(_ facts: @Sendable () async -> ServiceReport.Facts) async {
        var report = ServiceReport(watchdog: watchdog)
        var lastProblem: NotifySocket.Problem?
        while !Task.isCancelled {
            var facts = await facts()
            facts.isStopping = Task.isShuttingDownGracefully
            if let message = report.message(facts, now: clocks.monotonic) {
                do {
                    try socket.send(message)
                    lastProblem = nil
                } catch {
                    report.reset()
                    if error != lastProblem {
                        logger.warning(
                            "cannot notify the service manager", metadata: ["error": "\(error)"])
                    }
                    lastProblem = error
                }
            }
            await Self.sleep(report.pause, wakesToStop: !facts.isStopping)
        }
    }

    private static func sleep(_ pause: Duration, wakesToStop: Bool) async {
        if wakesToStop {
            try? await cancelWhenGracefulShutdown { try await Task.sleep(for: pause) }
        } else {
            try? await Task.sleep(for: pause)
        }
    }

    /// `WATCHDOG_USEC`, where it is meant for this process (`sd_watchdog_enabled(3)`).
    static func watchdog(_ environment: [String: String], process: pid_t) -> Duration? {
        if let text = environment["WATCHDOG_PID"], pid_t(text) != process { return nil }
        guard let text = environment["WATCHDOG_USEC"], let timeout = Int64(text), timeout > 0
        else { return nil }
        return .microseconds(timeout)
    }
}
