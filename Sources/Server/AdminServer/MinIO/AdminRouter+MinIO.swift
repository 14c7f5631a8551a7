import AdminAPI
import HTTPServer
import MinIO
import NIOCore
import S3

/// MinIO's bodies are not plain `Codable` JSON, so its handlers read and write their own.
typealias MinIOCall = AdminCall<BinaryBody, BinaryBody>

extension AdminRouter {
    /// Declares a route of MinIO's admin API; see `AdminRoute.init(minIO:)`.
    mutating func minIO(
        _ line: String, _ right: AdminAction?, resource: String? = nil,
        traits: Set<AdminOperation.Trait> = [],
        _ handler: @escaping @Sendable (MinIOCall) async throws -> Reply
    ) {
        add(AdminRoute(minIO: line, right, resource: resource, traits: traits), handler)
    }

    /// Recognizes a request to MinIO's admin API. Its paths are also keys in a bucket named
    /// `minio`. If that bucket exists, a request must look like an admin client's, so that an
    /// upload under a key that a third party chose runs no command.
    ///
    /// - Returns: `nil` for an S3 request.
    package func minIORequest(
        _ head: S3RequestHead, query: S3Query, hasBucket: () async throws -> Bool
    ) async rethrows
        -> AdminRequest?
    {
        let parts = head.path.split(separator: "/", maxSplits: 4, omittingEmptySubsequences: false)
        guard parts.count == 5, parts[1] == "minio", ["admin", "kms"].contains(parts[2]),
            parts[3].hasPrefix("v"), Int(parts[3].dropFirst()) != nil
        else { return nil }
        let request = AdminRequest(
            minIO: head, query: query, operation: operations["\(head.method) \(head.path)"])
        let signature = head.headers["authorization"] ?? ""
        let isMarked =
            head.headers["user-agent"]?.contains("madmin-go") == true
            || signature.contains("//s3/aws4_request") || request.resource != nil
            // The Python SDK, when it is given a region.
            || request.operation?.method == "GET"
                && head.headers["content-type"] == BinaryBody.mediaType
        if isMarked, !signature.isEmpty { return request }
        return try await hasBucket() ? nil : request
    }
}

extension AdminCall {
    /// All values of a query parameter that may be repeated.
    func values(of name: String) throws -> [String] {
        try query().parameters.filter { $0.name == name }.map(\.value)
    }

    /// - Throws: `NotImplemented` if the query has the parameter.
    func refuse(parameter name: String) throws {
        if try query()[name]?.isEmpty == false { throw S3Error.notImplemented(name) }
    }
}

extension AdminRequest {
    /// A newer client repeats its request with version 3 after this error.
    package func checkMinIOVersion() throws {
        guard head.path.hasPrefix("/minio/admin/"),
            !head.path.hasPrefix(AdminRoutes.minIORoot + "/")
        else { return }
        throw MinIOError(
            426, "XMinioAdminVersionMismatch",
            "This server supports version v3 of MinIO's admin API.")
    }
}

extension Reply {
    static func json(text: String) -> Reply {
        Reply(
            200, fields: [.contentType: DocumentBody.mediaType],
            body: .bytes(ByteBuffer(string: text)))
    }

    package static func minIO(_ error: MinIOError, in exchange: Exchange) throws -> Reply {
        let document: [String: String] = [
            "Code": error.code, "Message": error.message, "RequestId": exchange.id,
            "Resource": exchange.head.path,
        ]
        var reply = try json(document, status: error.status)
        reply.code = error.code
        return reply
    }
}
