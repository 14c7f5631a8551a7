import Logging

/// Reports sink failures and dropped records in the node's log, at a limited rate.
struct AuditWarnings {
    private let logger: Logger
    private var nextFailureWarning = ContinuousClock.now
    private var nextDropWarning = ContinuousClock.now
    private var isFailureReported = false
    private var reportedDrops = 0

    init(logger: Logger) { self.logger = logger }

    mutating func sinkFailed(_ error: AuditSinkError) {
        guard ContinuousClock.now >= nextFailureWarning else { return }
        nextFailureWarning = .now + AuditLimits.warningInterval
        isFailureReported = true
        logger.warning("audit sink failed: retrying", metadata: ["error": "\(error)"])
    }

    mutating func sinkSucceeded() {
        guard isFailureReported else { return }
        isFailureReported = false
        logger.notice("audit sink recovered")
    }

    /// - Parameter isLast: The gateway is stopping, so the rate limit does not apply.
    mutating func dropped(total: Int, isLast: Bool = false) {
        guard total > reportedDrops, isLast || ContinuousClock.now >= nextDropWarning else {
            return
        }
        nextDropWarning = .now + AuditLimits.warningInterval
        logger.warning(
            "audit records dropped: check the sink, or raise AUDIT_BUFFER",
            metadata: ["records": "\(total - reportedDrops)"])
        reportedDrops = total
    }
}
