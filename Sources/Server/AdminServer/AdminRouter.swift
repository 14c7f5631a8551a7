import AdminAPI
import Audit
import Foundation
import HTTPServer
import HTTPTypes
import NIOCore
import S3

/// The handlers of a group of routes.
protocol AdminHandlers: Sendable {
    func register(in router: inout AdminRouter)
}

/// An authorized request, as its handler gets it.
struct AdminCall<Request: Sendable, Response: Sendable> {
    let route: AdminRoute<Request, Response>
    let request: AdminRequest
    let bytes: [UInt8]
    let exchange: Exchange
    let caller: AdminCaller
    let audit: RequestAudit?

    /// The path parameter of a route that requires one.
    var name: String { request.resource ?? "" }

    func query() throws -> S3Query { try S3Query(request.head.query) }

    func body() throws -> Request where Request: Decodable { try route.decode(bytes) }
}

/// Passes each admin request to the handler of its route. `Gateway` has authorized it before.
package struct AdminRouter: Sendable {
    typealias Handler<Request: Sendable, Response: Sendable, Result> =
        @Sendable (AdminCall<Request, Response>) async throws -> Result

    private var handlers:
        [String:
            @Sendable (AdminRequest, [UInt8], Exchange, AdminCaller, RequestAudit?) async throws ->
            Reply] = [:]
    private(set) var operations: [String: AdminOperation] = [:]
    package internal(set) var minIOMetrics: MinIOMetrics?

    init(_ groups: [any AdminHandlers]) { for group in groups { group.register(in: &self) } }

    package func reply(
        to request: AdminRequest, body: [UInt8], in exchange: Exchange, from caller: AdminCaller,
        audit: RequestAudit?
    ) async throws
        -> Reply
    {
        guard let name = request.operation?.name, let handler = handlers[name] else {
            throw request.isMinIO
                ? MinIOUnsupported.error(path: request.head.path) : request.noSuchRoute
        }
        return try await handler(request, body, exchange, caller, audit)
    }

    mutating func on<Request, Response: Encodable>(
        _ route: AdminRoute<Request, Response>,
        _ handler: @escaping Handler<Request, Response, Response>
    ) {
        add(route) { try .json(await handler($0), status: route.operation.status) }
    }

    mutating func on<Request>(
        _ route: AdminRoute<Request, NoBody>, _ handler: @escaping Handler<Request, NoBody, Void>
    ) {
        add(route) {
            try await handler($0)
            return Reply(route.operation.status)
        }
    }

    mutating func on<Request, Response: RawBody>(
        _ route: AdminRoute<Request, Response>,
        _ handler: @escaping Handler<Request, Response, Reply.Body>
    ) {
        add(route) {
            Reply(
                route.operation.status, fields: [.contentType: Response.mediaType],
                body: try await handler($0))
        }
    }

    mutating func add<Request, Response>(
        _ route: AdminRoute<Request, Response>,
        _ handler: @escaping Handler<Request, Response, Reply>
    ) {
        precondition(handlers[route.operation.name] == nil, "a route has one handler")
        operations[route.operation.name] = route.operation
        handlers[route.operation.name] = {
            try await handler(
                AdminCall(route: route, request: $0, bytes: $1, exchange: $2, caller: $3, audit: $4)
            )
        }
    }
}

extension Reply {
    package static func json(_ value: some Encodable, status: Int = 200) throws -> Reply {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        let bytes = ByteBuffer(bytes: Array(try encoder.encode(value)))
        return Reply(status, fields: [.contentType: "application/json"], body: .bytes(bytes))
    }
}
