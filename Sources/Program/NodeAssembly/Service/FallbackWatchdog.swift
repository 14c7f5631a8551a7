import Core
import Foundation
import Logging
import Telemetry

/// Replaces the service manager's watchdog where there is none: exits the process once the node has
/// been unhealthy for 30 s. A container engine restarts only processes that have exited. Without
/// this, a node with a hung disk would keep sending heartbeats, and the cluster would never rebuild
/// its copies.
struct FallbackWatchdog: Sendable {
    /// Equal to `WatchdogSec` in the systemd units.
    static let timeoutMilliseconds: UInt64 = 30_000
    static let pause = Duration.seconds(1)

    let clocks: any Clocks
    /// Called once, with the problem. It is not a graceful shutdown, which a hung disk would block.
    let end: @Sendable (String) -> Void

    /// Checks the node's health until cancelled, or until it has called ``end``.
    func run(_ health: NodeChecks.Check) async {
        var unhealthySince: MonotonicTime?
        while !Task.isCancelled {
            let problem = await health()
            let now = clocks.monotonic
            if let problem {
                let since = unhealthySince ?? now
                if now.milliseconds >= since.milliseconds + Self.timeoutMilliseconds {
                    return end(problem)
                }
                unhealthySince = since
            } else {
                unhealthySince = nil
            }
            try? await SystemClocks().tick(every: Self.pause)
        }
    }

    /// A watchdog that exits the process, which must run no other node.
    static func ofProcess(clocks: any Clocks, logger: Logger) -> Self {
        Self(clocks: clocks) { problem in
            logger.critical(
                "exiting for a restart: the node has been unhealthy for 30 s",
                metadata: ["problem": "\(problem)"]
            )
            LoggingSetup.flush()
            _exit(EX_TEMPFAIL)
        }
    }
}
