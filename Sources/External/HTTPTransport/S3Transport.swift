/// Makes one attempt at a request, and decides how long it may take.
package protocol S3Transport: Sendable {
    /// - Throws: `TransportError` for a failure that the client may retry.
    func send(_ request: OutboundRequest, receive: HTTPSender.Receiver?) async throws
        -> OutboundResponse
}

/// Limits the time from connecting to the last byte of the response.
package struct TimedTransport: S3Transport {
    private var http: HTTPSender
    private let limit: Duration

    /// - Parameter tls: `nil`: the system's CAs.
    package init(limit: Duration, tls: ClientTLS?, http: HTTPSender = .shared) {
        self.limit = limit
        self.http = http
        self.http.tls = tls?.configuration
    }

    /// The HTTP client's own deadline does not cover a response body that stalls.
    package func send(_ request: OutboundRequest, receive: HTTPSender.Receiver?) async throws
        -> OutboundResponse
    {
        try await withThrowingTaskGroup(of: OutboundResponse.self) { group in
            group.addTask {
                try await http.exchange(request, within: limit, receive: receive) {
                    HTTPSender.translated($0, request)
                }
            }
            group.addTask {
                try await Task.sleep(for: limit)
                throw TransportError.late(request.name)
            }
            defer { group.cancelAll() }
            guard let reply = try await group.next() else { throw CancellationError() }
            return reply
        }
    }
}
