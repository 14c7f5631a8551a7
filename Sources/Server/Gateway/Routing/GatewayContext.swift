import Access
import Audit
import Core
import HTTPServer
import Logging
import NodeSettings
import ObjectStore
import S3
import Synchronization

/// The state and the checks that the handlers of all protocols share.
final class GatewayContext: Sendable {
    /// The settings, with those that every request needs kept outside the look-up table.
    struct Configuration: Sendable {
        let settings: NodeSettings
        /// The region that clients must sign for and create buckets in; `nil` accepts any.
        let region: String?
        /// `S3_DOMAIN`; empty if only path-style addresses are served.
        let domain: String
        /// `WEBSITE_DOMAIN`; empty if no websites are served.
        let websiteDomain: String
        /// Whether the console is served (`CONSOLE`).
        let servesConsole: Bool
        /// The rule for buckets without their own (`CORS_ALLOWED_ORIGINS`).
        let cors: ServerCORS?
        /// `DEFAULTS_PROFILE=minio`; see `MinIOLeniency`.
        let isLenient: Bool
        var requestsInFlightMax: Int = GatewayLimits.requestsInFlight
        var keepAliveInterval: Duration = GatewayLimits.keepAliveInterval

        init(_ settings: NodeSettings) {
            self.settings = settings
            region = settings[.s3.region]
            domain = settings[.s3.domain] ?? ""
            websiteDomain = settings[.s3.websiteDomain] ?? ""
            servesConsole = settings[.http.console]
            isLenient = settings[.node.defaultsProfile] == .minio
            cors = ServerCORS(origins: settings[.http.corsOrigins] ?? [])
        }

        func isRegion(_ name: String) -> Bool { region == nil || name == region }

        /// The region that buckets are reported to be in.
        var location: String { region ?? "us-east-1" }
    }

    let configuration: Configuration
    /// Acts for no client. A handler uses ``objects(for:)`` or its request's own.
    let objects: ObjectService
    let gate: AccessGate
    let limiter: AccountLimiter?
    let refusals: RefusalReporter?
    let logger: Logger
    let clocks: any Clocks
    /// The number of requests whose body is being read in order to authenticate them.
    let unauthenticatedReads = Atomic<Int>(0)
    /// Why this gateway's encryption key keeps it from serving, if it does.
    private let keyRefusal: @Sendable () -> String?

    init(
        configuration: Configuration, objects: ObjectService, gate: AccessGate,
        limiter: AccountLimiter? = nil, refusals: RefusalReporter? = nil, logger: Logger,
        clocks: any Clocks, keyRefusal: @escaping @Sendable () -> String? = { nil }
    ) {
        self.configuration = configuration
        self.objects = objects
        self.gate = gate
        self.limiter = limiter
        self.refusals = refusals
        self.logger = logger
        self.clocks = clocks
        self.keyRefusal = keyRefusal
    }

    /// The object service, with waits for memory counted as this client's.
    func objects(for client: QueueClient) -> ObjectService {
        objects.acting(for: Caller(client: client))
    }

    /// Without contact with the coordinators, any key or permission may have been revoked.
    func requireContact() throws(S3Error) {
        guard gate.isFresh() else { throw .noContact }
    }

    func requireEncryptionKey() throws(S3Error) {
        guard let refusal = keyRefusal() else { return }
        throw S3Error(.serviceUnavailable, "The gateway is not ready: \(refusal).")
    }

    /// Verifies an S3 signature in the request's headers or query.
    ///
    /// - Returns: `nil` for an anonymous request.
    func authenticate(
        _ head: S3RequestHead, _ query: S3Query, bucketOfHost: String?, _ audit: RequestAudit?
    ) throws(S3Error) -> Authenticator.Identity? {
        do {
            let identity = try gate.authenticator.authenticate(
                head, query: query, bucketOfHost: bucketOfHost)
            if let identity { audit?.authenticated(as: identity) }
            return identity
        } catch {
            // A malformed signature is a 400, and a denial too.
            if error.status < 500 { audit?.denied() }
            throw error
        }
    }

    /// Loads the policies that apply to the sender now.
    ///
    /// - Parameter call: Its headers and query become condition keys.
    func authorizer(
        of identity: Authenticator.Identity?, _ exchange: Exchange, call: S3Call? = nil
    ) async throws(S3Error) -> Authorizer {
        var requester = Requester(user: identity?.user)
        var context = PolicyContext(principal: .anonymous, now: clocks.wall)
        if let identity {
            requester.isRoot = identity.isRoot
            requester.sessionPolicy = identity.session?.policy
            if identity.policyRevision != 0 {
                requester.keyPolicy = try await gate.access.policy(
                    ofKey: identity.keyID, revision: identity.policyRevision)?.policy
            }
            requester.managesAccount = identity.managesAccount
            if let subject = identity.subject {
                let rights = try await gate.access.rights(of: subject)
                requester.identityPolicies = rights.policies
                context.principal = identity.principal(with: rights)
            } else {
                context.principal = .user(name: identity.user, accessKeyID: identity.keyID)
            }
            context.signature = identity.signature
            context.tokenIssueTime = identity.session?.issued
        }
        context.region = configuration.location
        context.sourceIP = exchange.clientIP
        context.isSecureTransport = exchange.isSecure
        if context.isSecureTransport { context.tlsVersion = await exchange.tlsVersion() }
        if let call {
            context.headers = call.head.headers
            context.query = call.query
        }
        return Authorizer(
            requester: requester, context: context,
            blocksPublicAccess: gate.access.blocksPublicAccess)
    }

    /// Charges a read's response to `GATEWAY_MEMORY` until it is sent, unless a reservation covers
    /// it.
    ///
    /// - Throws: `SlowDown`, which drops the response.
    func reserveResponseMemory(_ bytes: Int, for exchange: Exchange) throws(ObjectStoreError) {
        guard
            bytes > max(GatewayLimits.uncountedResponseBytesMax, exchange.reservation?.bytes ?? 0),
            exchange.grant?.authorizer.mayRevoke != true || bytes > 2 * PolicyLimits.bucketBytesMax
        else { return }
        exchange.reservation = try objects.reserveMemoryNow(bytes)
    }
}

/// Gives a type that serves requests direct access to the parts of its ``GatewayContext``.
protocol RequestHandler: Sendable {
    var context: GatewayContext { get }
}

extension RequestHandler {
    var configuration: GatewayContext.Configuration { _read { yield context.configuration } }
    var gate: AccessGate { _read { yield context.gate } }
    var authenticator: Authenticator { context.gate.authenticator }
    var access: AccessStore { context.gate.access }
    var clocks: any Clocks { context.clocks }
    var logger: Logger { context.logger }
}
