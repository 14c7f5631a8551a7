import Cloud
import ClusterView
import Core
import Logging
import S3

/// The callbacks by which a role prepares for the termination of its machine.
struct DepartureHooks: Sendable {
    /// Starts the departure. Called with the notice's reason once a second, so it must be
    /// idempotent.
    let depart: @Sendable (String) async -> Void
    /// Why terminating the machine now would harm the cluster; `nil` if it is safe.
    var departureBlocker: @Sendable () async -> String?
    /// Called before the cloud is told that termination is safe, so that other departing nodes stop
    /// counting on this one.
    var sendShutdownNotice: @Sendable () async -> Void = {}
}

/// Polls the cloud for this machine's termination notice, and then prepares the node for it. It
/// reports the machine as safe to terminate as soon as the cluster no longer depends on it, and
/// never earlier. If time runs out first, it reports the machine as unsafe.
struct DepartureWatch: Sendable {
    let watch: any LifecycleWatch
    let node: DepartureHooks
    let clocks: any Clocks
    let logger: Logger
    /// A file to create once termination is safe. On Google Cloud, systemd then powers the machine
    /// off, which the node has no right to do.
    var safeMarkerPath: String?

    /// Runs until cancelled.
    func run() async {
        var errorLog = CloudErrorLog(logger: logger)
        while !Task.isCancelled {
            do throws(CloudError) {
                let notice = try await watch.poll()
                errorLog = CloudErrorLog(logger: logger)
                if let notice, notice.isFinal { return await leave(notice) }
            } catch {
                errorLog.record("cannot poll for termination notices", error)
            }
            try? await Task.sleep(for: watch.pollInterval)
        }
    }

    /// Runs until cancelled: a departure is never withdrawn.
    private func leave(_ notice: LifecycleNotice) async {
        let reason = "its instance is terminating (\(notice.detail))"
        logger.notice(
            "termination notice received; preparing for shutdown",
            metadata: [
                "kind": "\(notice.kind.rawValue)", "notice": "\(notice.detail)",
                "deadline": "\(notice.deadline.map(ISODate.format) ?? "none")",
            ])
        let begun = clocks.monotonic
        // The first heartbeat is due at once: this process may have started late in the hook.
        var lastHeartbeatAt: MonotonicTime?
        var acknowledgeAt = begun
        var isAcknowledged = false
        var errorLog = CloudErrorLog(logger: logger)
        while !Task.isCancelled {
            await node.depart(reason)
            let blocker = await node.departureBlocker()
            let now = clocks.monotonic
            if !isAcknowledged, now >= acknowledgeAt,
                let result = decide(notice, blocker, since: begun)
            {
                if result == .safe { await node.sendShutdownNotice() }
                isAcknowledged = await acknowledge(notice, result, blocker, &errorLog)
                acknowledgeAt = MonotonicTime(
                    milliseconds: now.milliseconds + DepartureLimits.ackRetryMilliseconds)
            }
            if !isAcknowledged, let pause = watch.heartbeatPause,
                lastHeartbeatAt.map({
                    now.milliseconds - $0.milliseconds >= pause.wholeMilliseconds
                })
                    ?? true
            {
                lastHeartbeatAt = clocks.monotonic
                await heartbeat(notice, &errorLog)
            }
            try? await Task.sleep(for: DepartureLimits.pause)
        }
    }

    /// - Returns: The result to report to the cloud; `nil` to keep waiting.
    func decide(
        _ notice: LifecycleNotice, _ blocker: String?, since begun: MonotonicTime
    ) -> LifecycleResult? {
        let waited = clocks.monotonic.milliseconds - begun.milliseconds
        // Allow time for leadership transfers to complete, and for load balancers to react.
        guard waited >= DepartureLimits.settleMilliseconds else { return nil }
        if blocker == nil { return .safe }
        if waited >= DepartureLimits.waitMillisecondsMax { return .unsafe }
        guard let deadline = notice.deadline else { return nil }
        let left = deadline.milliseconds - clocks.wall.milliseconds
        return left < DepartureLimits.ackMarginMilliseconds ? .unsafe : nil
    }

    /// - Returns: Whether the cloud accepted the acknowledgement. If not, the caller retries.
    private func acknowledge(
        _ notice: LifecycleNotice, _ result: LifecycleResult, _ blocker: String?,
        _ errorLog: inout CloudErrorLog
    ) async -> Bool {
        do throws(CloudError) {
            try await watch.acknowledge(notice, result)
        } catch {
            errorLog.record("cannot acknowledge the termination notice", error)
            return false
        }
        if let blocker, result == .unsafe {
            logger.error(
                "not yet safe: the instance is terminating while the cluster depends on it",
                metadata: ["reason": "\(blocker)"])
        } else {
            logger.notice("safe to terminate: the cluster no longer depends on this instance")
            createSafeMarker()
        }
        return true
    }

    private func createSafeMarker() {
        guard let safeMarkerPath else { return }
        do {
            try DurableFile.replace(safeMarkerPath, with: [UInt8]())
        } catch {
            logger.warning(
                "cannot tell systemd that termination is safe", metadata: ["error": "\(error)"])
        }
    }

    private func heartbeat(
        _ notice: LifecycleNotice, _ errorLog: inout CloudErrorLog
    ) async {
        do throws(CloudError) {
            try await watch.heartbeat(notice)
        } catch {
            errorLog.record("cannot extend the termination deadline", error)
        }
    }
}

/// Logs a cloud error only if its kind differs from the previous one's. A call that is retried
/// every few seconds would otherwise fill the log.
struct CloudErrorLog {
    let logger: Logger
    private var last = ""

    init(logger: Logger) { self.logger = logger }

    mutating func record(_ what: String, _ error: CloudError) {
        guard error.kind != last else { return }
        last = error.kind
        logger.warning("\(what); retrying", metadata: ["error": "\(error)"])
    }
}

/// The timing of a ``DepartureWatch``.
enum DepartureLimits {
    static let pause = Duration.seconds(1)
    /// The pause between attempts to detect the cloud.
    static let detectionPause = Duration.seconds(30)
    /// The least time from the notice to the acknowledgement. By then, coordinators that depart at
    /// the same time have learned of each other's departure.
    static let settleMilliseconds: UInt64 = 10_000
    /// The pause between attempts to acknowledge the notice.
    static let ackRetryMilliseconds: UInt64 = 5_000
    /// The notice is acknowledged this long before its deadline, even if termination is unsafe.
    static let ackMarginMilliseconds: Int64 = 20_000
    /// For a notice without a deadline: longer than any cloud waits.
    static let waitMillisecondsMax: UInt64 = 48 * 3_600_000

    /// Asserts the relations between the limits. A test calls it.
    static func check() {
        precondition(
            settleMilliseconds < UInt64(ackMarginMilliseconds),
            "the shortest notice (30 s) leaves time for an answer")
        precondition(
            settleMilliseconds >= 2 * ClusterViewLimits.staleAfterMilliseconds,
            "who leaves has told the cluster's leader, and others have heard of it from there")
    }
}
