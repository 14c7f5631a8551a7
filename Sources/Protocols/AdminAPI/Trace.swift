package struct TraceRoutes: Sendable {
    package let stream = AdminRoute<NoBody, JSONLinesBody>(
        "GET /trace", .serverTrace, "Stream the requests of all gateways", .duringOutage,
        query: [.flag("all"), .flag("errors"), .text("threshold"), .text("bucket")])
}

package enum JSONLinesBody: RawBody {
    package static let mediaType: String = "application/x-ndjson"
}

/// One line of a trace, with one field set. Empty lines keep the connection open.
package struct TraceEvent: Codable, Sendable, Equatable {
    package var request: TraceRecord?
    package var gap: TraceGap?
    /// Why the trace ends.
    package var error: String?

    package init(request: TraceRecord? = nil, gap: TraceGap? = nil, error: String? = nil) {
        (self.request, self.gap, self.error) = (request, gap, error)
    }
}

/// Requests of one gateway that the trace lacks.
package struct TraceGap: Codable, Sendable, Equatable {
    package var gateway: String
    /// `nil` if their number is unknown.
    package var dropped: Int?
    package var message: String

    package init(gateway: String, dropped: Int? = nil, _ message: String) {
        (self.gateway, self.dropped, self.message) = (gateway, dropped, message)
    }
}

/// A finished request. Its texts are redacted, shortened and free of control characters.
package struct TraceRecord: Codable, Sendable, Equatable {
    package var gateway = ""
    package var requestId = ""
    package var startedMilliseconds: Int64 = 0
    package var operation = ""
    /// It is not an S3 request.
    package var isAdmin = false
    package var clientAddress = ""
    /// Of an authenticated S3 request.
    package var accessKey: String?
    package var method = ""
    package var bucket: String?
    /// Percent-decoded.
    package var path = ""
    package var query = ""
    package var requestHeaders: [String: String] = [:]
    package var status = 0
    /// The S3 error code.
    package var error: String?
    package var responseHeaders: [String: String] = [:]
    package var receivedBytes = 0
    package var sentBytes = 0
    package var nanoseconds: Int64 = 0
    /// Until the response began; 0 if that was before the trace.
    package var firstByteNanoseconds: Int64 = 0

    package init() {}
}
