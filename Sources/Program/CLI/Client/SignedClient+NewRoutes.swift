import Foundation

extension SignedClient {
    /// A body that is JSON already, and is sent as it is.
    struct EncodedBody: Encodable {
        let bytes: [UInt8]
    }

    /// As ``json(_:_:body:as:)``, for a route that a gateway of release 0.1.0 does not have.
    func jsonOfNewRoute<Answer: Decodable>(
        _ method: String, _ path: String, body: (any Encodable)? = nil, as type: Answer.Type
    ) async throws -> Answer {
        try decode(type, from: await sendToNewRoute(method, path, body: body), of: path)
    }

    /// As ``checked(_:_:body:)``, for a route that a gateway of release 0.1.0 does not have.
    @discardableResult
    func sendToNewRoute(
        _ method: String, _ path: String, body: (any Encodable)? = nil
    ) async throws -> Response {
        let bytes =
            try (body as? EncodedBody)?.bytes ?? body.map { Array(try JSONEncoder().encode($0)) }
            ?? []
        let response = try await send(method, path, body: bytes)
        try check(response, ofNewRoute: path)
        return response
    }

    func check(_ response: Response, ofNewRoute path: String) throws {
        if response.status == 405, response.text.contains("The admin API has no") {
            throw CommandFailure(
                "the gateway at \(endpoint) runs an older release, which does not have this "
                    + "command: finish the upgrade, or use a gateway that is upgraded. "
                    + "`dstnode node list` shows each node's version")
        }
        guard response.isFine else {
            throw CommandFailure(
                "\(endpoint)\(path): \(response.status) \(Self.errorText(response.text))")
        }
    }
}
