import HTTPTransport
import S3Base

/// Signs and sends path-style requests to one object store, and retries transient failures.
package struct S3Client: Sendable {
    /// Of a response that is kept in memory, unless the request sets another limit.
    package static let documentBytesMax = 4 << 20

    package var transport: any S3Transport
    /// One for each retry.
    package var retryPauses: [Duration]
    package var isRetried: @Sendable (S3Fault) -> Bool = { $0.isTransient }
    /// Turns a failure into the error that is thrown, which can name the caller's own settings.
    package let failure: @Sendable (S3ClientError) -> any Error
    private let access: S3Access

    package init(
        _ access: S3Access, transport: any S3Transport, retryPauses: [Duration] = [],
        failure: @escaping @Sendable (S3ClientError) -> any Error = { $0 }
    ) {
        self.access = access
        self.transport = transport
        self.retryPauses = retryPauses
        self.failure = failure
    }

    /// Sends a request that must succeed.
    ///
    /// - Parameter tolerated: Error codes that are returned as a reply.
    package func send(
        _ method: String, _ target: String, headers: [(String, String)] = [], body: [UInt8] = [],
        replyBytesMax: Int = documentBytesMax, tolerating tolerated: Set<String> = []
    ) async throws -> OutboundResponse {
        var client = self
        client.isRetried = { !tolerated.contains($0.code) && isRetried($0) }
        let reply = try await client.response(
            method, target, headers: headers, body: body, replyBytesMax: replyBytesMax)
        if let fault = S3Fault(in: reply, method: method), !tolerated.contains(fault.code) {
            throw failure(.refused(fault))
        }
        return reply
    }

    /// - Parameters:
    ///   - target: Percent-encoded path and perhaps `?query`.
    ///   - receive: Takes the body of a successful response. A connection failure is then not
    ///     retried, since that could deliver bytes twice.
    /// - Returns: The response to the last attempt, whatever its status.
    package func response(
        _ method: String, _ target: String, headers: [(String, String)] = [], body: [UInt8] = [],
        replyBytesMax: Int = documentBytesMax, receive: HTTPSender.Receiver? = nil
    ) async throws -> OutboundResponse {
        var attempt = 0
        while true {
            let isLast = attempt == retryPauses.count
            var request = try await authorized(method, target, headers, body)
            request.replyBytesMax = replyBytesMax
            do {
                let reply = try await transport.send(request, receive: receive)
                guard !isLast, let fault = S3Fault(in: reply, method: method) else { return reply }
                let isRenewed = fault.isExpired && attempt == 0 && access.renewCredentials()
                guard isRenewed || isRetried(fault) else { return reply }
            } catch let error as TransportError {
                try Task.checkCancellation()
                if isLast || receive != nil { throw failure(.unreachable(error)) }
            }
            try await Task.sleep(for: retryPauses[attempt])
            attempt += 1
        }
    }

    func document(of reply: OutboundResponse) throws -> XMLElement {
        let bounds = XMLReader.Bounds(bytesMax: Self.documentBytesMax, elementsMax: 100_000)
        do {
            return try XMLReader.read(reply.body, within: bounds)
        } catch {
            throw failure(.notXML)
        }
    }

    private func authorized(
        _ method: String, _ target: String, _ headers: [(String, String)], _ body: [UInt8]
    ) async throws -> OutboundRequest {
        do {
            return try await access.request(method, target, headers: headers, body: body)
        } catch {
            try Task.checkCancellation()
            throw failure(.noCredentials(error))
        }
    }
}
