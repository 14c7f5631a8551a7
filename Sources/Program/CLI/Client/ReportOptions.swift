import AdminAPI
import ArgumentParser

/// The flags of a command that calls a gateway and prints the result as text or JSON.
struct ReportOptions: ParsableArguments {
    @Flag(help: "Print JSON.")
    var json: Bool = false
    @OptionGroup var connection: ClientOptions

    func client() throws -> SignedClient { try connection.client() }

    /// Sends a request and prints its response.
    @discardableResult
    func show<Response: Codable>(
        _ route: AdminRoute<NoBody, Response>, text: (Response) -> String
    ) async throws -> Response {
        let response: Response = try await client().call(route)
        try show(result: response, text: text)
        return response
    }

    func show<Value: Encodable>(result: Value, text: (Value) -> String) throws {
        if json { try Terminal.printJSON(result) } else { Terminal.print(text(result)) }
    }
}
