import Core
import Foundation
import Logging
import Telemetry

/// Ends a node that has been unhealthy for as long as the units let one be, where no service
/// manager watches it: an engine of containers starts again what has ended, and nothing else. A
/// node whose disk answers nothing would go on with its heartbeats, and nobody would make its
/// copies again.
struct OwnWatchdog: Sendable {
    /// As `WatchdogSec` in the units.
    static let patienceMilliseconds: UInt64 = 30_000
    static let pause = Duration.seconds(1)

    let clocks: any Clocks
    /// Told once, why. Not a way to stop in good order: a disk that hangs lets nobody.
    let end: @Sendable (String) -> Void

    /// Looks until cancelled, or until it has ended the node.
    func run(_ health: NodeChecks.Check) async {
        var sickSince: MonotonicTime?
        while !Task.isCancelled {
            let problem = await health()
            let now = clocks.monotonic
            if let problem {
                let since = sickSince ?? now
                if now.milliseconds >= since.milliseconds + Self.patienceMilliseconds {
                    return end(problem)
                }
                sickSince = since
            } else {
                sickSince = nil
            }
            try? await SystemClocks().tick(every: Self.pause)
        }
    }

    /// Of a process that is this node alone.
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
