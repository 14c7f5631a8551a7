import Access
import AdminServer
import Audit
import Core
import HTTPServer
import HTTPTypes
import Migration
import MigrationJobs
import OIDC
import S3

/// The entry point of every request to a gateway, except health checks and metrics. It admits the
/// request, determines its ``Route``, calls that route's handler and sends the response.
final class RequestRouter: HTTPApplication, RequestHandler {
    let context: GatewayContext
    private let recorder: RequestRecorder
    private let slots: RequestSlots
    private let takeover: TakeoverGate?
    private let cluster: @Sendable () -> ClusterID?

    private let cors: CORSHandler
    private let console: ConsoleHandler
    private let signIn: SignInHandler
    private let admin: AdminHandler
    private let minIOAdmin: MinIOAdminHandler
    private let iam: IAMHandler?
    private let sts: STSHandler
    private let s3: S3Handler

    /// - Parameter takeover: Refuses requests for buckets that are still being taken over from a
    ///   MinIO volume.
    /// - Parameter cluster: This cluster's id, once it is known.
    init(
        s3: S3Handler, admin routes: AdminRouter, iam: IAMService?,
        identityProviders: IdentityProviders, recorder: RequestRecorder,
        takeover: TakeoverGate? = nil, cluster: @escaping @Sendable () -> ClusterID? = { nil }
    ) {
        let context: GatewayContext = s3.context
        self.context = context
        self.recorder = recorder
        self.takeover = takeover
        self.cluster = cluster
        self.s3 = s3
        self.iam = iam.map { IAMHandler(context: context, service: $0) }
        slots = RequestSlots(context: context, metrics: recorder.metrics)
        cors = CORSHandler(context: context)
        console = ConsoleHandler(context: context)
        sts = STSHandler(context: context, identityProviders: identityProviders)
        signIn = SignInHandler(sts: sts)
        admin = AdminHandler(context: context, routes: routes)
        minIOAdmin = MinIOAdminHandler(admin: admin)
    }

    func respond(to exchange: Exchange) async throws {
        let host = RequestHost(of: exchange.head, configuration)
        // The console's files need neither a slot nor the coordinators, so it can show an outage.
        if host == .gateway, let reply = console.reply(to: exchange) {
            return try await exchange.send(reply)
        }
        // The admin API is for the console's own origin only.
        let isReserved: Bool = host.isReserved(path: exchange.head.path)
        if !isReserved { cors.applyServerRule(to: exchange) }
        var record: RequestRecord = RequestRecord(isS3Traffic: !isReserved)
        let isAdmitted: Bool = await slots.acquire(for: exchange)
        defer { slots.release(of: exchange) }
        record.audit = recorder.beginAudit(of: exchange)
        var reply: Reply
        if isAdmitted {
            reply = await handle(exchange, on: host, &record.operation, record.audit)
            await record.audit?.willSend(reply)
        } else {
            context.refusals?.record(.requestLimit, reason: "too many requests are in flight")
            cors.applyCachedRules(to: exchange, on: host)
            reply = .error(S3Error(.slowDown), to: exchange)
        }
        if host == .gateway, configuration.servesConsole { ContentSandbox.apply(to: &reply.fields) }
        if reply.isEndless || recorder.isTracing { record.firstByte = .now }
        do {
            if reply.isStreamed {
                try await offEventLoop { try await exchange.send(reply) }
            } else {
                try await exchange.send(reply)
            }
        } catch {
            record.sendFailure = error
        }
        exchange.returnTicket()
        recorder.finish(record, of: exchange, reply)
        if let failure = record.sendFailure { throw failure }
    }

    /// Applies the checks that all protocols share, and then calls the request's handler.
    ///
    /// - Parameter operation: Set to the operation's name as soon as that is known.
    private func handle(
        _ exchange: Exchange, on host: RequestHost, _ operation: inout String,
        _ audit: RequestAudit?
    ) async -> Reply {
        let head: S3RequestHead = exchange.head
        if let reply = loopRefusal(exchange) { return reply }
        do {
            if head.method != "OPTIONS", head.headers.has("origin") {
                await cors.applyRules(to: exchange, on: host)
            }
            try exchange.checkTLS()
            try HeaderRules.checkSizes(head)
            if head.method == "OPTIONS",
                let reply = try await cors.serverPreflight(exchange, on: host)
            {
                operation = S3Operation.preflight.name
                return reply
            }
            if let takeover, takeover.isRestricting { try check(head, on: host, with: takeover) }

            let route: Route = try await classify(head, on: host, audit)
            operation = route.operationName
            switch route {
            case .website(let bucket):
                return try await WebsiteHandler(
                    s3: s3, cors: cors, bucket: bucket, exchange: exchange, audit: audit
                ).respond()
            case .signIn: return try await signIn.respond(to: exchange, audit)
            case .admin(let query):
                return try await admin.respond(to: exchange, query, &operation, audit)
            case .minIOAdmin(let request, let query):
                return try await minIOAdmin.respond(to: request, exchange, query, audit)
            case .iam(let query):
                guard let iam else { throw S3Error.notImplemented("IAM") }
                return try await iam.respond(to: exchange, query, audit)
            case .sts(let query): return try await sts.respond(to: exchange, query, audit)
            case .preflight(let target): return try await cors.preflight(exchange, target: target)
            case .form(let bucket):
                return try await s3.respond(toForm: exchange, bucket: bucket, audit)
            case .s3(let query):
                return try await s3.respond(to: exchange, query, on: host, &operation, audit)
            }
        } catch {
            if let error = error as? S3Error { audit?.failed(with: error) }
            // The key may be a MinIO user's that the take-over has not imported yet.
            let isUnknownKey: Bool = (error as? S3Error)?.code == .invalidAccessKeyID
            let notReady: S3Error? = isUnknownKey ? takeover?.refusal(bucket: nil) : nil
            return context.reply(to: notReady ?? error, exchange)
        }
    }

    private func classify(_ head: S3RequestHead, on host: RequestHost, _ audit: RequestAudit?)
        async throws -> Route
    {
        if case .website(let bucket) = host { return .website(bucket: bucket) }
        let query: S3Query = try S3Query(head.query)
        audit?.parsed(query)
        if host.isReserved(path: head.path) {
            let isSignIn: Bool = head.path.utf8.starts(with: SignIn.prefix.utf8)
            return isSignIn && configuration.servesConsole ? .signIn : .admin(query)
        }
        if host == .gateway, head.path.utf8.starts(with: "/minio/".utf8),
            let request = try await minIOAdmin.request(of: head, query: query)
        {
            return .minIOAdmin(request, query)
        }
        // Only the admin APIs serve anything while a key or a permission may have been revoked.
        try context.requireContact()
        return try Route.amongAWSProtocols(head, query: query, domain: configuration.domain)
    }

    /// Refuses this cluster's own requests to its migration's source, which would read through to
    /// themselves. Their key may be unknown here, so this precedes authentication.
    private func loopRefusal(_ exchange: Exchange) -> Reply? {
        guard let sender = exchange.head.headers[SourceConfiguration.loopHeader],
            sender == cluster()?.description,
            let name = HTTPField.Name(SourceConfiguration.loopHeader)
        else { return nil }
        var reply: Reply = .error(S3Error(.migrationLoop), to: exchange)
        // The response to a HEAD has no error document.
        reply.fields[name] = "loop"
        return reply
    }

    /// The admin API stays open, for a take-over that needs an operator.
    private func check(_ head: S3RequestHead, on host: RequestHost, with takeover: TakeoverGate)
        throws(S3Error)
    {
        if host.isReserved(path: head.path) { return }
        var bucket: String? = try? S3Target(
            path: head.path, host: head.headers["host"], domain: configuration.domain
        ).bucket
        if case .website(let name) = host { bucket = name }
        let source: Substring? = head.headers["x-amz-copy-source"]?.split(separator: "/").first
        for bucket in [bucket, source.map(String.init)] {
            if let refusal = takeover.refusal(bucket: bucket) { throw refusal }
        }
    }

    // MARK: For the endpoints that `HTTPService` serves itself

    /// Under `S3_DOMAIN` the bucket must exist: a node's own name may be in that domain too.
    func isBucketHost(_ head: S3RequestHead) -> Bool {
        switch RequestHost(of: head, configuration) {
        case .gateway: false
        case .bucket(let name): access.isWatched(bucket: name)
        case .website: true
        }
    }

    func redirect(onConsolePort head: S3RequestHead) -> Reply? {
        ConsoleSite.redirect(onConsolePort: head)
    }

    func hasBucket(named name: String) -> Bool { access.isWatched(bucket: name) }

    func admitsScrape(_ exchange: Exchange) async throws(S3Error) -> Bool {
        try await minIOAdmin.admitsScrape(exchange)
    }

    func minIOMetrics(_ scope: Scrape.Scope) async -> String {
        await admin.routes.minIOMetrics?.text(for: scope) ?? ""
    }

    func applyServerCORS(to exchange: Exchange) { cors.applyServerRule(to: exchange) }
}
