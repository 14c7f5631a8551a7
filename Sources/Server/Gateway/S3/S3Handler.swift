import Access
import AdminServer
import Audit
import DeliveryJobs
import HTTPServer
import MigrationJobs
import Notifications
import ObjectStore
import S3

/// Serves the S3 API. A request is authenticated here, authorized in `S3Handler+Authorization`, and
/// passed to its operation in `S3Handler+Dispatch`.
final class S3Handler: RequestHandler {
    /// The services behind S3 features that a gateway may lack.
    struct Features: Sendable {
        /// `nil` without Vault.
        var kms: KMSService?
        var delivery: DeliveryService?
        var listeners: Listeners?
        /// `nil` unless the node was started as a MinIO service.
        var directories: DirectoryBuckets?
    }

    let context: GatewayContext
    let features: Features
    /// A fair lock in the form of a budget of one byte; see ``lockForLongListing(keys:for:)``.
    let longListingLock: MemoryBudget

    init(context: GatewayContext, features: Features = Features()) {
        self.context = context
        self.features = features
        longListingLock = MemoryBudget(bytesMax: 1, clocks: context.clocks)
    }

    /// - Parameter operationName: Set once the request is authenticated.
    func respond(
        to exchange: Exchange, _ query: S3Query, on host: RequestHost,
        _ operationName: inout String, _ audit: RequestAudit?
    ) async throws -> Reply {
        let call: S3Call = try authenticate(exchange, query, bucketOfHost: host.bucket, audit)
        try context.requireEncryptionKey()
        let operation: S3Operation = S3Operation.of(
            call.head, target: call.target, query: call.query)
        operationName = operation.name
        guard call.identity?.isVersion2 != true || SigV2Claim.covers(operation, call.head) else {
            audit?.denied()
            throw SigV4Claim.unsupported
        }
        if operation.isBrief(exchange.head.headers) {
            return try await respond(to: operation, call)
        }
        return try await offEventLoop { try await respond(to: operation, call) }
    }

    @inline(__always)
    private func respond(to operation: S3Operation, _ call: S3Call) async throws -> Reply {
        let reply: Reply = try await authorized(operation, call) {
            try await perform(operation, $0)
        }
        if call.head.method == "GET" {
            try context.reserveResponseMemory(reply.bufferedBytes, for: call.exchange)
        }
        return reply
    }

    /// Verifies the signature, and moves the headers that a presigned URL carries in its query into
    /// the head.
    private func authenticate(
        _ exchange: Exchange, _ query: S3Query, bucketOfHost: String?, _ audit: RequestAudit?
    ) throws(S3Error) -> S3Call {
        let isLenient: Bool = configuration.isLenient
        let sent: S3RequestHead =
            isLenient ? MinIOLeniency.completed(exchange.head, query: query) : exchange.head
        var head: S3RequestHead = sent
        var query: S3Query = query
        try head.takeSignedHeaders(from: query)
        let identity = try context.authenticate(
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
}

extension S3Operation {
    /// Whether the operation takes so little CPU time that it may run on an event loop. A GET
    /// qualifies because a streamed body is read only when the response is sent.
    func isBrief(_ headers: S3Headers) -> Bool {
        switch self {
        case .getObject, .headObject, .headBucket: return true
        case .deleteObject: return !headers.has(MinIOExtensions.forceDeleteHeader)
        case .putObject:
            guard !headers.has("transfer-encoding"),
                let length = headers["content-length"].flatMap({ Int($0) })
            else { return false }
            return length <= GatewayLimits.eventLoopBodyBytesMax
        default: return false
        }
    }
}
