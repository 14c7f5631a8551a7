import Testing

@testable import HTTPServer
@testable import Gateway

@Suite struct RequestMetricsTests {
    @Test func `errors are classified as client, throttling or server errors`() {
        typealias Kind = RequestMetrics.ErrorKind
        #expect(Kind(status: 200, code: "") == nil)
        #expect(Kind(status: 304, code: "NotModified") == nil)
        #expect(Kind(status: 404, code: "NoSuchKey") == .client)
        #expect(Kind(status: 501, code: "NotImplemented") == .client)
        #expect(Kind(status: 503, code: "SlowDown") == .throttled)
        #expect(Kind(status: 503, code: "ServiceUnavailable") == .server)
        #expect(Kind(status: 500, code: "InternalError") == .server)
    }
}
