import Core
import Logging

/// Keeps the mirror up to date with what is applied here, and wakes who waits for it.
struct MirrorKeeper: Sendable {
    let mirror: SystemMirror
    let nodes: NodeKeeper
    let changed: ChangeSignal
    let leadership: LeadershipRelay
    let clocks: any Clocks
    let logger: Logger

    /// After the system range could not be read.
    static let retryPause = Duration.milliseconds(250)

    /// Goes on until cancelled.
    func run() async throws {
        var isBehind = false
        for await _ in leadership.wakeUps {
            let (isApplied, ledTerm) = leadership.take()
            if isApplied { isBehind = await !refresh(isRepeated: isBehind) }
            if let ledTerm { await nodes.leads(term: ledTerm) }
            guard isBehind else { continue }
            // Until the next change, which may be long in coming, nobody else wakes this loop.
            try await clocks.sleep(for: Self.retryPause)
            leadership.readAgain()
        }
        try Task.checkCancellation()
    }

    /// - Parameter isRepeated: It failed before, and that was said.
    /// - Returns: Whether the mirror has all that is applied here.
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
