import AdminAPI
import Foundation
import HTTPTransport

/// The client of the admin API. Methods, paths and types come from the route table.
extension SignedClient {
    func call<Value: Decodable>(_ route: AdminRoute<NoBody, Value>) async throws -> Value {
        try decode(await send(route), of: route)
    }

    func call(_ route: AdminRoute<NoBody, NoBody>) async throws {
        try check(await send(route), of: route.target)
    }

    /// For a caller that handles the response's status itself.
    func send(
        _ route: AdminRoute<NoBody, some Any>, receive: HTTPSender.Receiver? = nil
    ) async throws -> Response {
        try await send(route.operation.method, route.target, body: route.body, receive: receive)
    }

    func decode<Value: Decodable>(_ response: Response, of route: AdminRoute<NoBody, Value>) throws
        -> Value
    {
        try check(response, of: route.target)
        do {
            return try JSONDecoder().decode(Value.self, from: Data(response.body))
        } catch {
            throw CommandFailure(
                "\(endpoint)\(route.target): the response is not from the admin API; check that "
                    + "the endpoint is a dstorage gateway")
        }
    }

    func check(_ response: Response, of path: String) throws {
        if AdminRequest.isNoSuchRoute(status: response.status, body: response.text) {
            throw CommandFailure(
                "the gateway at \(endpoint) runs an older release, which does not have this "
                    + "command: finish the upgrade, or use a gateway that is upgraded. "
                    + "`dstnode node list` shows each node's version")
        }
        guard response.isSuccess else {
            throw CommandFailure(
                "\(endpoint)\(path): \(response.status) \(Self.errorText(response.text))")
        }
    }
}
