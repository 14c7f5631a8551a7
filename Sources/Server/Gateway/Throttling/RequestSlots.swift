import Access
import AdminAPI
import HTTPServer
import S3
import Synchronization

/// Limits the number of requests in flight. Some slots are reserved for administrators, so that no
/// load prevents a revocation.
final class RequestSlots: RequestHandler {
    let context: GatewayContext
    /// Holds the count of requests in flight.
    private let metrics: RequestMetrics
    private let reservedSlotsUsed = Atomic<Int>(0)

    private static let statusRequestsReserved: Int = 4
    private static let statusPath: String = adminAPI.cluster.status.target

    init(context: GatewayContext, metrics: RequestMetrics) {
        self.context = context
        self.metrics = metrics
    }

    /// Counts the request until ``release(of:)``.
    ///
    /// - Returns: Whether it may run.
    @inline(__always)
    func acquire(for exchange: Exchange) async -> Bool {
        var isAdmitted: Bool = metrics.addInFlight(1) <= inFlightMax(for: exchange.head)
        if !isAdmitted || context.isUnsignedShareFull(for: exchange.head) {
            // This may wait for a body, and must not occupy a slot meanwhile.
            metrics.addInFlight(-1)
            exchange.hasReservedSlot = await acquireReserved(for: exchange)
            let count: Int = metrics.addInFlight(1)
            isAdmitted = exchange.hasReservedSlot || count <= inFlightMax(for: exchange.head)
        }
        if isAdmitted { exchange.setAdmitted(true) }
        return isAdmitted
    }

    func release(of exchange: Exchange) {
        metrics.addInFlight(-1)
        exchange.setAdmitted(false)
        if exchange.hasReservedSlot { reservedSlotsUsed.subtract(1, ordering: .relaxed) }
    }

    /// An overloaded gateway still reports its status.
    private func inFlightMax(for head: S3RequestHead) -> Int {
        configuration.requestsInFlightMax
            + (head.path == Self.statusPath ? Self.statusRequestsReserved : 0)
    }

    /// - Returns: Whether the request is one for which slots are reserved, and one was free.
    private func acquireReserved(for exchange: Exchange) async -> Bool {
        // A request that fails here is refused with the others, or is authenticated again.
        guard let identity = try? await signerOfAdminRequest(exchange),
            (try? await context.authorizer(of: identity, exchange))?.mayRevoke == true
        else { return false }
        let count: Int = reservedSlotsUsed.add(1, ordering: .relaxed).newValue
        if count <= GatewayLimits.administratorRequests { return true }
        reservedSlotsUsed.subtract(1, ordering: .relaxed)
        return false
    }

    /// - Returns: `nil` unless the request is for an admin API, IAM or a bucket's access settings.
    private func signerOfAdminRequest(_ exchange: Exchange) async throws -> Authenticator.Identity?
    {
        let head: S3RequestHead = exchange.head
        let query: S3Query = try S3Query(head.query)
        let bucket: String? = S3Target.bucket(
            inHost: head.headers["host"], domain: configuration.domain)
        if bucket == nil, head.path.hasPrefix("/minio/admin/") {
            return try authenticator.authenticateMinIOAdmin(head, query: query).identity
        }
        if bucket == nil, head.path == "/", SigV4Claim.isForIAM(head, query: query) {
            let bytesMax: Int = GatewayLimits.administratorBodyBytesMax
            return try await exchange.peekBody(bytesMax: bytesMax).map {
                try authenticator.authenticateIAM(head, query: query, body: $0)
            }
        }
        guard bucket == nil && head.path.hasPrefix("/-/") || query.isAboutAccess else { return nil }
        return try authenticator.authenticate(head, query: query, bucketOfHost: bucket)
    }
}

extension S3Query {
    /// Whether the request is for a bucket policy, an ACL or a public access block.
    var isAboutAccess: Bool { has("policy") || has("acl") || has("publicAccessBlock") }
}

extension AccessGrant {
    /// Whether an administrator reads or changes the access to a bucket or an object.
    func isRevocation(_ query: S3Query) -> Bool {
        !query.isEmpty && query.isAboutAccess && authorizer.mayRevoke
    }
}
