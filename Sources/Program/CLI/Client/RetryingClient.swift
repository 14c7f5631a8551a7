import AdminAPI

/// The requests of a long command, each of which must be safe to repeat. After the first response,
/// they outlast an election or a restart of the gateway. A refusal is not repeated.
struct RetryingClient {
    static let outageMax = Duration.seconds(60)

    let client: SignedClient
    var hasResponded = false
    /// Ends the retries before ``outageMax``.
    var deadline: ContinuousClock.Instant?

    mutating func call<Value: Decodable>(_ route: AdminRoute<NoBody, Value>) async throws -> Value {
        let response = try await response(of: route.target) { [client] in
            try await client.send(route)
        }
        return try client.decode(response, of: route)
    }

    /// - Returns: The first successful response of `send`.
    mutating func response(
        of path: String, _ send: () async throws -> SignedClient.Response
    ) async throws -> SignedClient.Response {
        var end: ContinuousClock.Instant?
        while true {
            var isTransient = true
            do {
                let response = try await send()
                isTransient = [429, 500, 502, 503, 504].contains(response.status)
                try client.check(response, of: path)
                hasResponded = true
                return response
            } catch {
                let now = ContinuousClock.now
                guard hasResponded, isTransient,
                    [end, deadline].allSatisfy({ limit in limit.map { now < $0 } ?? true })
                else { throw error }
                if end == nil {
                    end = now + Self.outageMax
                    ProgressLine.note(
                        "retrying for up to \(Self.outageMax.components.seconds) s: \(error)")
                }
                try await Task.sleep(for: .seconds(1))
            }
        }
    }
}
