import Cloud
import Core
import Logging
import NodeSettings

/// Completes the instance's launch hook once the node has caught up, and extends it until then.
///
/// It never abandons a launch. A node that does not run sends no heartbeats, so the hook times out.
struct LaunchWatch: Sendable {
    let hook: any LaunchHook
    /// What the node still waits for; `nil` once it has caught up.
    let blocker: NodeChecks.Check
    let clocks: any Clocks
    let logger: Logger

    static let pause = Duration.milliseconds(500)
    /// How long no obstacle must be seen. It spans the gap between two batches of partition moves.
    static let settleMilliseconds: UInt64 = 3_000
    /// Below the shortest timeout that a hook can have, 30 s.
    static let heartbeatMilliseconds: UInt64 = 20_000
    /// After a failure or before the hook begins, a call is repeated within this time.
    static let retryPauseMax = Duration.seconds(15)

    /// Returns at once unless `LAUNCH_HOOK` is set.
    static func run(_ host: NodeHost, blocker: @escaping NodeChecks.Check) async {
        guard let name = host.configuration.settings[.node.launchHook] else { return }
        await LaunchWatch(
            hook: AWSLaunchHook(client: host.clouds.aws, name: name), blocker: blocker,
            clocks: host.clocks, logger: host.logger
        ).run()
    }

    /// Until the launch is over, or cancelled.
    func run() async {
        var errorLog = CloudErrorLog(logger: logger)
        var backoff = CloudBackoff()
        // Not at once: a process that keeps crashing must not keep the hook alive.
        var heartbeatAt = clocks.monotonic.milliseconds + Self.heartbeatMilliseconds
        while !Task.isCancelled {
            var pause = Self.pause * 4
            do throws(CloudError) {
                switch try await hook.state() {
                case .pending: break
                case .waiting: return try await completeWhenCaughtUp(&heartbeatAt)
                case .over(let state):
                    logger.info("no launch hook is waiting", metadata: ["state": "\(state)"])
                    return
                }
            } catch {
                // The hook may have ended, so its state is read again.
                errorLog.record("cannot answer the launch hook", error)
                pause = min(
                    backoff.next(after: error, randomFraction: .random(in: 0..<1)),
                    Self.retryPauseMax)
            }
            try? await clocks.sleep(for: pause)
        }
    }

    private func completeWhenCaughtUp(_ heartbeatAt: inout UInt64) async throws(CloudError) {
        var clearSince: UInt64?
        var logged: String?
        while !Task.isCancelled {
            let blocker = await blocker()
            let now = clocks.monotonic.milliseconds
            clearSince = blocker == nil ? clearSince ?? now : nil
            if let clearSince, now - clearSince >= Self.settleMilliseconds {
                try await hook.complete()
                logger.notice("launch hook completed: the node is ready and has caught up")
                return
            }
            if now >= heartbeatAt {
                if let blocker, blocker != logged {
                    logger.info("launch hook is waiting", metadata: ["reason": "\(blocker)"])
                    logged = blocker
                }
                heartbeatAt = now + Self.heartbeatMilliseconds
                try await hook.heartbeat()
            }
            try? await clocks.sleep(for: Self.pause)
        }
    }
}
