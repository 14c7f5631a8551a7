import AdminServer
import Audit
import Core
import HTTPServer
import Logging
import RequestTrace
import S3

/// What the router learns about a request while it runs, for the ``RequestRecorder``.
struct RequestRecord {
    /// `false` for the admin API, which is left out of the traffic counters.
    let isS3Traffic: Bool
    let start: ContinuousClock.Instant = .now
    var operation: String = "Unknown"
    var audit: RequestAudit?
    /// When the response began. Measured only for a trace, or for a response without an end.
    var firstByte: ContinuousClock.Instant?
    var sendFailure: (any Error)?
}

/// Reports each finished request to the metrics, the audit log, `dstnode trace` and the access log.
final class RequestRecorder: RequestHandler {
    let context: GatewayContext
    let metrics: RequestMetrics
    private let traffic: TrafficCounters?
    private let auditLog: AuditLog?
    private let accessLogLevel: Logger.Level

    /// - Parameter accessLogLevel: For requests that did not fail by the server's fault.
    init(
        context: GatewayContext, metrics: RequestMetrics, traffic: TrafficCounters? = nil,
        auditLog: AuditLog? = nil, accessLogLevel: Logger.Level = .debug
    ) {
        self.context = context
        self.metrics = metrics
        self.traffic = traffic
        self.auditLog = auditLog
        self.accessLogLevel = accessLogLevel
    }

    var isTracing: Bool { traffic?.tracer.isActive == true }

    /// - Returns: `nil` if the audit log is off.
    func beginAudit(of exchange: Exchange) -> RequestAudit? {
        auditLog.map {
            RequestAudit(
                log: $0, exchange: exchange, domain: configuration.domain,
                keys: authenticator.keys, access: access, time: clocks.wall)
        }
    }

    func finish(_ record: RequestRecord, of exchange: Exchange, _ reply: Reply) {
        let failure: (any Error)? = record.sendFailure
        let isOverLimit: Bool = exchange.exceededLimit != nil
        // An endless response, such as an event stream, is timed up to its first byte.
        let end: ContinuousClock.Instant = (reply.isEndless ? record.firstByte : nil) ?? .now
        let nanoseconds: Int64 = (end - record.start).wholeNanoseconds
        let isBroken: Bool =
            failure != nil && !(failure is FailedAfterResponseBegan) && !reply.isEndless
        let code: String = isBroken ? "ConnectionBroken" : reply.code
        metrics.record(
            operation: record.operation, status: reply.status, code: code, nanoseconds: nanoseconds,
            received: exchange.receivedBytes, sent: exchange.sentBytes, isOverLimit: isOverLimit)
        if record.isS3Traffic {
            traffic?.record(
                status: reply.status, code: code, nanoseconds: nanoseconds,
                received: exchange.receivedBytes, sent: exchange.sentBytes, isOverLimit: isOverLimit
            )
        }
        record.audit?.finish(reply, failure: failure, nanoseconds: nanoseconds)
        if let tracer = traffic?.tracer, tracer.isActive {
            let firstByte: Duration = (record.firstByte ?? record.start) - record.start
            let outcome = TraceOutcome(
                operation: record.operation, reply: reply, code: code, nanoseconds: nanoseconds,
                firstByteNanoseconds: firstByte.wholeNanoseconds)
            tracer.record(exchange, outcome, domain: configuration.domain)
        }

        let isServerFault: Bool = reply.status >= 500 && !isOverLimit
        let level: Logger.Level = isServerFault ? .warning : accessLogLevel
        guard logger.logLevel <= level else { return }
        var metadata: Logger.Metadata = [
            "request.id": "\(exchange.id)", "operation": "\(record.operation)",
            "method": "\(exchange.head.method)", "path": "\(exchange.head.path)",
            "status": "\(reply.status)", "received.bytes": "\(exchange.receivedBytes)",
            "sent.bytes": "\(exchange.sentBytes)", "microseconds": "\(nanoseconds / 1000)",
        ]
        if !code.isEmpty { metadata["code"] = "\(code)" }
        if let failure { metadata["failure"] = "\(failure)" }
        logger.log(level: level, "request", metadata: metadata)
    }
}
