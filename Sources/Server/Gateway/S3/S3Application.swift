import Audit
import AdminServer
import Access
import DeliveryJobs
import HTTPServer
import AdminAPI
import Core
import HTTPTypes
import Logging
import Migration
import MigrationJobs
import NIOCore
import NodeSettings
import Notifications
import OIDC
import ObjectStore
import RequestTrace
import S3
import Synchronization

/// Answers S3's requests: who is it, may it be, what is asked for, do it, say so.
final class S3Application: HTTPApplication {
    struct Configuration: Sendable {
        let settings: NodeSettings
        /// Clients must sign for it, and make buckets there; `nil`: any will do.
        let region: String?
        func isRegion(_ name: String) -> Bool { region == nil || name == region }
        /// Where buckets are said to be.
        var location: String { region ?? "us-east-1" }
        /// `S3_DOMAIN`; empty: path style only.
        let domain: String
        /// `WEBSITE_DOMAIN`; empty: no websites.
        let websiteDomain: String
        /// `nil` without Vault.
        var kms: KMSService?
        var requestsInFlightMax = GatewayLimits.requestsInFlight
        var silenceMax = GatewayLimits.silenceMax
        /// Answers that are no error of ours.
        var accessLogLevel = Logger.Level.debug
        var audit: AuditLog?
        /// `CONSOLE`.
        let servesConsole: Bool
        let cors: ServerCORS?
        /// `DEFAULTS_PROFILE=minio`; see `MinIOLeniency`.
        let isLenient: Bool
        var traffic: TrafficCounters?
        var refusals: RefusalReporter?
        var limiter: AccountLimiter?
        var cluster: @Sendable () -> ClusterID? = { nil }
        var delivery: DeliveryService?
        var listeners: Listeners?
        var takeover: TakeoverGate?
        var directories: DirectoryBuckets?

        /// Keeps the values that every request needs, to save their look-up.
        init(_ settings: NodeSettings) {
            self.settings = settings
            region = settings[.s3.region]
            domain = settings[.s3.domain] ?? ""
            websiteDomain = settings[.s3.websiteDomain] ?? ""
            servesConsole = settings[.http.console]
            isLenient = settings[.node.defaultsProfile] == .minio
            cors = ServerCORS(origins: settings[.http.corsOrigins] ?? [])
        }
    }

    let configuration: Configuration
    let objects: ObjectService
    let gate: AccessGate
    let identityProviders: IdentityProviders
    /// Requests whose body is being read to authenticate them.
    let unauthenticatedReads = Atomic<Int>(0)
    let reservedPlacesUsed = Atomic<Int>(0)
    /// A budget of one; see ``turnToWrite(keys:for:)``.
    let longListingTurn: MemoryBudget
    let admin: AdminRouter?
    private let iam: IAMService?
    /// Why this gateway's encryption key keeps it from serving.
    private let keyRefusal: @Sendable () -> String?
    let metrics: RequestMetrics
    private let tracer: RequestTracer?
    let logger: Logger
    let clocks: any Clocks

    init(
        configuration: Configuration, objects: ObjectService, authenticator: Authenticator,
        access: AccessStore, identityProviders: IdentityProviders, admin: AdminRouter?,
        metrics: RequestMetrics, logger: Logger,
        clocks: any Clocks, isFresh: @escaping @Sendable () -> Bool,
        keyRefusal: @escaping @Sendable () -> String? = { nil }, iam: IAMService? = nil
    ) {
        self.configuration = configuration
        self.objects = objects
        gate = AccessGate(authenticator: authenticator, access: access, isFresh: isFresh)
        self.identityProviders = identityProviders
        self.admin = admin
        self.iam = iam
        self.metrics = metrics
        tracer = configuration.traffic?.tracer
        self.logger = logger
        self.clocks = clocks
        self.keyRefusal = keyRefusal
        longListingTurn = MemoryBudget(bytesMax: 1, clocks: clocks)
    }

    var authenticator: Authenticator { gate.authenticator }
    var access: AccessStore { gate.access }
    private var activeTracer: RequestTracer? { tracer?.isActive == true ? tracer : nil }

    func respond(to exchange: Exchange) async throws {
        let isOwnHost = self.isOwnHost(exchange.head)
        let isReserved = isOwnHost && exchange.head.path.utf8.starts(with: "/-/".utf8)
        if isReserved, ConsoleSite.serves(exchange.head.path) {
            return try await serveConsole(exchange)
        }
        if isOwnHost, let reply = browserRedirect(exchange.head) {
            return try await exchange.send(reply)
        }
        // The console's API is for its own origin only.
        if !isReserved { applyServerCORS(to: exchange) }
        let start = ContinuousClock.now
        let isAdmitted = await takePlace(for: exchange)
        defer { leavePlace(of: exchange) }
        var operation = "Unknown"
        let audit = configuration.audit.map {
            RequestAudit(
                log: $0, exchange: exchange, domain: configuration.domain,
                keys: authenticator.keys, access: access, time: clocks.wall)
        }
        var reply: Reply
        if !isAdmitted {
            configuration.refusals?.record(.requestLimit, reason: "too many requests are in flight")
            prepareCachedCORS(exchange)
            reply = refusal(S3Error(.slowDown), exchange)
        } else {
            reply = await answer(exchange, &operation, audit)
            await audit?.willSend(reply)
        }
        if isOwnHost, configuration.servesConsole { ContentSandbox.apply(to: &reply.fields) }
        let begun = reply.isEndless || activeTracer != nil ? ContinuousClock.now : nil
        var failure: (any Error)?
        do {
            if reply.isStreamed {
                try await offEventLoop { try await exchange.send(reply) }
            } else {
                try await exchange.send(reply)
            }
        } catch {
            failure = error
        }
        exchange.returnTicket()
        let isOverLimit = exchange.exceededLimit != nil
        let nanoseconds = (((reply.isEndless ? begun : nil) ?? .now) - start).wholeNanoseconds
        let isBroken = failure != nil && !(failure is AnswerBegunInVain) && !reply.isEndless
        let code = isBroken ? "ConnectionBroken" : reply.code
        metrics.record(
            operation: operation, status: reply.status, code: code, nanoseconds: nanoseconds,
            received: exchange.receivedBytes, sent: exchange.sentBytes, isOverLimit: isOverLimit)
        if !isReserved {
            configuration.traffic?.record(
                status: reply.status, code: code, nanoseconds: nanoseconds,
                received: exchange.receivedBytes, sent: exchange.sentBytes, isOverLimit: isOverLimit
            )
        }
        audit?.finish(reply, failure: failure, nanoseconds: nanoseconds)
        if let activeTracer {
            let outcome = TraceOutcome(
                operation: operation, reply: reply, code: code, nanoseconds: nanoseconds,
                firstByteNanoseconds: ((begun ?? start) - start).wholeNanoseconds)
            activeTracer.record(exchange, outcome, domain: configuration.domain)
        }
        log(exchange, operation, reply, code, nanoseconds, failure)
        if let failure { throw failure }
    }

    private func answer(
        _ exchange: Exchange, _ operation: inout String, _ audit: RequestAudit?
    ) async -> Reply {
        let head = exchange.head
        if let reply = loopRefusal(exchange) { return reply }
        do {
            if head.method != "OPTIONS", head.headers.has("origin") { await prepareCORS(exchange) }
            try exchange.checkTLS()
            try HeaderRules.checkSizes(head)
            if head.method == "OPTIONS", let reply = try await serverPreflight(exchange) {
                operation = S3Operation.preflight.name
                return reply
            }
            if let takeover = configuration.takeover, takeover.isRestricting {
                try checkTakeover(takeover, head)
            }
            if let bucket = websiteBucket(of: head) {
                operation = "GetWebsiteObject"
                audit?.names(operation: operation, bucket: bucket, key: nil)
                try requireReadiness()
                return try await serveWebsite(bucket, exchange, audit: audit)
            }
            let query = try S3Query(head.query)
            audit?.parsed(query)
            let bucketOfHost = S3Target.bucket(
                inHost: head.headers["host"], domain: configuration.domain)
            // Below the host of a bucket, all paths are keys.
            if bucketOfHost == nil, configuration.servesConsole,
                head.path.utf8.starts(with: SignIn.prefix.utf8)
            {
                operation = "SignIn"
                guard gate.isFresh() else { throw S3Error.noContact }
                return try await offEventLoop { try await signIn(exchange, audit) }
            }
            if let admin, bucketOfHost == nil, head.path.hasPrefix("/-/") {
                return try await answerAdmin(admin, exchange, query, &operation, audit)
            }
            if head.path.utf8.starts(with: "/minio/".utf8), bucketOfHost == nil, let admin,
                let request = try await admin.minIORequest(
                    head, query: query, hasBucket: hasMinIOBucket)
            {
                operation = "Admin"
                return try await answerMinIOAdmin(request, admin, exchange, query, audit)
            }
            guard gate.isFresh() else { throw S3Error.noContact }
            if head.method == "OPTIONS" || head.method == "POST" || head.path == "/",
                let reply = try await answerUnsigned(exchange, query, &operation, audit)
            {
                return reply
            }
            let call = try call(exchange, query, bucketOfHost: bucketOfHost, audit)
            try requireEncryptionKey()
            let kind = S3Operation.of(call.head, target: call.target, query: call.query)
            operation = kind.name
            guard call.identity?.isVersion2 != true || SigV2Claim.covers(kind, call.head) else {
                audit?.denied()
                throw SigV4Claim.unsupported
            }
            if kind.isBrief(head.headers) { return try await answer(kind, call) }
            return try await offEventLoop { try await answer(kind, call) }
        } catch {
            if let error = error as? S3Error { audit?.failed(with: error) }
            let isUnknownKey = (error as? S3Error)?.code == .invalidAccessKeyID
            let early = isUnknownKey ? configuration.takeover?.refusal(bucket: nil) : nil
            return reply(to: early ?? error, exchange)
        }
    }

    @inline(__always)
    private func answer(_ operation: S3Operation, _ call: S3Call) async throws -> Reply {
        let client = QueueClient(name: call.identity?.queueName ?? "")
        let reply = try await QueueClient.$current.withValue(client) {
            try await authorized(operation, call) { try await perform(operation, $0) }
        }
        if call.head.method == "GET" { try count(reply.bufferedBytes, for: call.exchange) }
        return reply
    }

    /// Refuses this cluster's own requests to its migration's source, which would read through to
    /// themselves. Their key may be unknown here, so this precedes authentication.
    private func loopRefusal(_ exchange: Exchange) -> Reply? {
        guard let sender = exchange.head.headers[SourceConfiguration.loopHeader],
            sender == configuration.cluster()?.description,
            let name = HTTPField.Name(SourceConfiguration.loopHeader)
        else { return nil }
        var reply = refusal(S3Error(.migrationLoop), exchange)
        // The response to a HEAD has no error document.
        reply.fields[name] = "loop"
        return reply
    }

    /// The operations whose credentials, if any, are not in an S3 signature of the request's head.
    ///
    /// - Returns: `nil` for any other.
    private func answerUnsigned(
        _ exchange: Exchange, _ query: S3Query, _ operation: inout String, _ audit: RequestAudit?
    ) async throws -> Reply? {
        let head = exchange.head
        let target = try S3Target(
            path: head.path, host: head.headers["host"], domain: configuration.domain)
        let kind = S3Operation.of(head, target: target, query: query)
        guard [.preflight, .postObject, .securityToken].contains(kind) else { return nil }
        operation = kind.name
        try requireEncryptionKey()
        switch (kind, target.bucket) {
        case (.preflight, _): return try await preflight(exchange, target: target)
        case (.postObject, let bucket?):
            return try await offEventLoop {
                try await postObject(exchange, bucket: bucket, audit: audit)
            }
        case (.securityToken, _):
            if let iam, SigV4Claim.isForIAM(head, query: query) {
                operation = "IAM"
                return try await offEventLoop { try await answerIAM(iam, exchange, query, audit) }
            }
            return try await securityToken(exchange, query: query, audit: audit)
        default: return nil
        }
    }

    private func call(
        _ exchange: Exchange, _ query: S3Query, bucketOfHost: String?, _ audit: RequestAudit?
    ) throws(S3Error) -> S3Call {
        let isLenient = configuration.isLenient
        let sent = isLenient ? MinIOLeniency.completed(exchange.head, query: query) : exchange.head
        var (head, query) = (sent, query)
        try head.takeSignedHeaders(from: query)
        let identity = try authenticate(
            isLenient ? MinIOLeniency.signedPart(of: head, query: query) : head, query,
            bucketOfHost: bucketOfHost, audit)
        if let identity, !query.isEmpty {
            // Version 2 signs only some parameters, so anyone could have added the others.
            if identity.isVersion2 { head = sent }
            try head.takeHeaders(from: query, isVersion2: identity.isVersion2)
            if identity.isVersion2 { head = SigV2Claim.head(head, completedBy: query) }
            try HeaderRules.checkSizes(head)
        } else if !query.isEmpty {
            head = sent
            try head.refuseUnsignedHeaders(in: query)
        }
        if isLenient { MinIOLeniency.removeEmptyValues(from: &head, &query) }
        let target = try S3Target(
            path: isLenient
                ? MinIOLeniency.targetPath(of: head, bucketOfHost: bucketOfHost) : head.path,
            host: head.headers["host"], domain: configuration.domain)
        return S3Call(
            exchange: exchange, head: head, target: target, query: query, identity: identity,
            audit: audit)
    }

    /// Without a current view, any key or permission may have been revoked.
    private func requireReadiness() throws(S3Error) {
        guard gate.isFresh() else { throw .noContact }
        try requireEncryptionKey()
    }

    func requireEncryptionKey() throws(S3Error) {
        guard let refusal = keyRefusal() else { return }
        throw S3Error(.serviceUnavailable, "The gateway is not ready: \(refusal).")
    }

    /// - Returns: `nil` for an anonymous request.
    func authenticate(
        _ head: S3RequestHead, _ query: S3Query, bucketOfHost: String?, _ audit: RequestAudit?
    ) throws(S3Error) -> Authenticator.Identity? {
        do {
            let identity = try authenticator.authenticate(
                head, query: query, bucketOfHost: bucketOfHost)
            if let identity { audit?.authenticated(as: identity) }
            return identity
        } catch {
            // A malformed signature is a 400, and a denial too.
            if error.status < 500 { audit?.denied() }
            throw error
        }
    }

    // MARK: Errors

    func reply(to error: any Error, _ exchange: Exchange) -> Reply {
        switch error {
        case let error as S3Error: return refusal(error, exchange)
        case let error as ObjectStoreError where !Task.isCancelled:
            if let complaint = error.complaint {
                logger.log(
                    level: complaint.isDamage ? .error : .info,
                    "S3 operation failed",
                    metadata: ["request.id": "\(exchange.id)", "reason": "\(complaint.text)"])
            }
            recordRefusal(error, of: exchange)
            var reply = refusal(S3Error(answering: error), exchange)
            if case .notModified(let info) = error {
                // The query was parsed before the operation ran.
                let query = try? S3Query(exchange.head.query)
                ObjectFields.addNotModified(info, query: query, to: &reply.fields)
            }
            error.describeMarker(in: &reply.fields)
            if case .invalidRange(let size) = error {
                reply.fields.append(HTTPField(name: .contentRange, value: "bytes */\(size)"))
            }
            return reply
        default:
            // The client has gone, or the connection broke: the answer will not arrive either.
            logger.debug(
                "a request failed",
                metadata: ["request.id": "\(exchange.id)", "error": "\(error)"])
            return refusal(S3Error(.incompleteBody), exchange)
        }
    }

    private func recordRefusal(_ error: ObjectStoreError, of exchange: Exchange) {
        let head = exchange.head
        func bucket() -> String? {
            try? S3Target(path: head.path, host: head.headers["host"], domain: configuration.domain)
                .bucket
        }
        if case .quotaExceeded(let text) = error, text.hasPrefix(ObjectStoreError.accountQuota) {
            return recordExceeded(.storage, of: "the owner of bucket \(bucket() ?? "")", exchange)
        }
        guard let (cause, reason) = RefusalCause.of(error, bucket: bucket()) else { return }
        configuration.refusals?.record(cause, reason: reason)
    }

    private func refusal(_ error: S3Error, _ exchange: Exchange) -> Reply {
        var reply: Reply
        if error.status == 304 {
            reply = Reply(304)
        } else {
            let document = error.document(for: exchange.head, requestID: exchange.id)
            reply = .xml(error.status, document)
            if exchange.head.method == "HEAD" { reply.body = .omitted(length: 0) }
        }
        if let region = error.details.first(where: { $0.name == "Region" })?.value {
            // A HEAD has no document: SDKs find the right region here.
            reply.fields.append(HTTPField(name: .bucketRegion, value: region))
        }
        reply.code = error.code.rawValue
        return reply
    }

    private func log(
        _ exchange: Exchange, _ operation: String, _ reply: Reply, _ code: String,
        _ nanoseconds: Int64, _ failure: (any Error)?
    ) {
        let isFailure = reply.status >= 500 && exchange.exceededLimit == nil
        let level: Logger.Level = isFailure ? .warning : configuration.accessLogLevel
        guard logger.logLevel <= level else { return }
        var metadata: Logger.Metadata = [
            "request.id": "\(exchange.id)", "operation": "\(operation)",
            "method": "\(exchange.head.method)", "path": "\(exchange.head.path)",
            "status": "\(reply.status)", "received.bytes": "\(exchange.receivedBytes)",
            "sent.bytes": "\(exchange.sentBytes)", "microseconds": "\(nanoseconds / 1000)",
        ]
        if !code.isEmpty { metadata["code"] = "\(code)" }
        if let failure { metadata["failure"] = "\(failure)" }
        logger.log(level: level, "request", metadata: metadata)
    }
}
