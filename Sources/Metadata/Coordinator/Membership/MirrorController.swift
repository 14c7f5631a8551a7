import Core
import Logging

/// Refreshes the mirror (this node's in-memory copy of the system range) whenever the local replica
/// applies entries. It also notifies ``NodeController`` when this node becomes the system range's
/// leader.
struct MirrorController: Sendable {
    let mirror: SystemMirror
    let nodes: NodeController
    /// Wakes the long polls by which other nodes wait for changes of the system range.
    let changed: ChangeSignal
    let leadership: LeadershipRelay
    let clocks: any Clocks
    let logger: Logger

    /// The pause after a failed read of the system range.
    static let retryPause = Duration.milliseconds(250)

    /// Runs until cancelled.
    func run() async throws {
        var isBehind = false
        for await _ in leadership.wakeUps {
            let (isApplied, ledTerm) = leadership.take()
            if isApplied { isBehind = await !refresh(isRepeated: isBehind) }
            if let ledTerm { await nodes.becameLeader(term: ledTerm) }
            guard isBehind else { continue }
            // Schedule a retry: otherwise only the next change would wake this loop, and that may
            // take long.
            try await clocks.sleep(for: Self.retryPause)
            leadership.requestRefresh()
        }
        try Task.checkCancellation()
    }

    /// - Parameter isRepeated: The previous attempt failed too, and its error was logged.
    /// - Returns: Whether the mirror has caught up with the local replica.
    private func refresh(isRepeated: Bool) async -> Bool {
        do {
            try await mirror.refresh()
            changed.raise()
            return true
        } catch {
            if !isRepeated {
                logger.error(
                    "cannot read the system range; retrying", metadata: ["error": "\(error)"])
            }
            return false
        }
    }
}
