import Core
import Foundation
import S3

protocol AnyAdminRoute {
    var operation: AdminOperation { get }
}

/// A route with the types of its bodies. A client adds its arguments to a copy.
package struct AdminRoute<Request: Sendable, Response: Sendable>: AnyAdminRoute, Sendable {
    package let operation: AdminOperation
    private var argument: String?
    private var query: [String] = []
    package private(set) var body: [UInt8] = []

    /// - Parameters:
    ///   - line: The method and the ``AdminOperation/template``.
    ///   - right: `administer` if the route can yield a secret, a working key, a node's identity or
    ///     access to objects.
    ///   - rightCovers: Any other body needs an administrator.
    init(
        _ line: String, _ right: AdminAction?, _ summary: String,
        _ traits: AdminOperation.Trait..., query: [AdminOperation.Parameter] = [],
        bodyBytesMax: Int = AdminOperation.defaultBodyBytesMax,
        rightCovers: (@Sendable (Request) -> Bool)? = nil
    ) {
        let words: [String] = line.split(separator: " ").map(String.init)
        operation = AdminOperation(
            method: words[0], template: words[1], right: right, summary: summary,
            traits: Set(traits), query: query, bodyBytesMax: bodyBytesMax,
            request: Request.self, response: Response.self
        ) { body in
            guard let rightCovers else { return true }
            guard let type = Request.self as? any Decodable.Type,
                let request = try? JSONDecoder().decode(type, from: Data(body)) as? Request
            else { return false }
            return rightCovers(request)
        }
    }

    /// A route of MinIO's admin API. Its template is the whole path.
    ///
    /// - Parameters:
    ///   - line: The method and the path below ``AdminRoutes/minIORoot``.
    ///   - right: `nil` leaves the decision to the handler.
    package init(
        minIO line: String, _ right: AdminAction?, resource: String? = nil,
        traits: Set<AdminOperation.Trait> = [],
        bodyBytesMax: Int = AdminOperation.defaultBodyBytesMax
    ) {
        let words: [String] = line.split(separator: " ").map(String.init)
        operation = AdminOperation(
            method: words[0], template: AdminRoutes.minIORoot + words[1], right: right, summary: "",
            traits: traits, query: [], bodyBytesMax: bodyBytesMax,
            request: Request.self, response: Response.self, resourceParameter: resource
        ) { _ in true }
    }

    private init(_ route: AdminRoute<some Any, Response>, body: [UInt8]) {
        (operation, argument, query) = (route.operation, route.argument, route.query)
        self.body = body
    }

    /// The percent-encoded path and query.
    package var target: String {
        AdminRoutes.root + operation.path(with: argument)
            + (query.isEmpty ? "" : "?" + query.joined(separator: "&"))
    }

    /// Sets the path parameter. A `/` or `?` in it cannot select another route.
    package subscript(name: String?) -> Self {
        var route: Self = self
        route.argument = name.map { PercentCoding.encoded($0) }
        return route
    }

    package func with(_ flag: String, if isSet: Bool) -> Self {
        precondition(operation.query.contains(.flag(flag)))
        var route: Self = self
        if isSet { route.query.append(flag) }
        return route
    }

    package func with(_ parameter: String, _ value: String?) -> Self {
        precondition(operation.query.contains(.text(parameter)))
        var route: Self = self
        if let value { route.query.append("\(parameter)=\(PercentCoding.encoded(value))") }
        return route
    }

    /// A client sends only routes that need no further body.
    package func sending(_ request: Request?) throws -> AdminRoute<NoBody, Response>
    where Request: Encodable {
        .init(self, body: try request.map { Array(try JSONEncoder().encode($0)) } ?? [])
    }

    package func sending(bytes: [UInt8]) -> AdminRoute<NoBody, Response> where Request: RawBody {
        .init(self, body: bytes)
    }
}

extension AdminRoute where Request: Decodable {
    /// Refuses unknown fields: ignoring a misspelt restriction would grant more than was asked for.
    package func decode(_ body: [UInt8]) throws -> Request {
        let isOmitted: Bool = body.isEmpty && operation.traits.contains(.optionalBody)
        let request: Request? = try? JSONDecoder().decode(
            Request.self, from: isOmitted ? Data("{}".utf8) : Data(body))
        let fields: [String] = try JSONShape(of: Request.self).fields.map(\.name)
        let rule: String = "The body must be JSON with the fields \(fields.joined(separator: ", "))"
        if let unknown = JSONShape.names(in: body).subtracting(fields).min() {
            throw S3Error(.invalidRequest, "\(rule); \(unknown.prefix(64).printable) is not one.")
        }
        guard let request else {
            throw S3Error(.invalidRequest, "\(rule); one is missing or has the wrong type.")
        }
        return request
    }
}
