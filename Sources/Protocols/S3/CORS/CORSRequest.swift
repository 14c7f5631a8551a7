/// What CORS rules are matched against: a preflight, or any other request with an `Origin`.
package struct CORSRequest: Equatable, Sendable {
    /// The `Vary` of every response about a bucket that has CORS rules.
    package static let vary =
        "Origin, Access-Control-Request-Headers, Access-Control-Request-Method"

    package let origin: String
    /// As in S3, `Access-Control-Request-Method` counts outside of a preflight too.
    package let method: String
    /// Of `Access-Control-Request-Headers`, in lower case.
    package let headerNames: [String]

    /// - Throws: `BadRequest`.
    package init(_ head: S3RequestHead) throws(S3Error) {
        guard let origin = head.headers["origin"], !origin.isEmpty else {
            throw S3Error(.badRequest, "Insufficient information. Origin request header needed.")
        }
        self.origin = origin
        method = head.headers["access-control-request-method"] ?? head.method
        guard method != "OPTIONS", !method.isEmpty else {
            throw S3Error(
                .badRequest, "A preflight needs the method in Access-Control-Request-Method.")
        }
        headerNames = head.headers.filter { $0.name == "access-control-request-headers" }
            .flatMap { $0.value.utf8.split { ", \t".utf8.contains($0) } }
            .map { String(decoding: $0, as: UTF8.self).lowercased() }
        guard headerNames.count <= S3Limits.headerCountMax else {
            throw S3Error(
                .badRequest,
                "Access-Control-Request-Headers has more than \(S3Limits.headerCountMax) names.")
        }
    }
}
