import Wire

/// `CONSOLE_ADDRESS`: a second port for the gateway's HTTP, without the node protocol.
enum ConsolePort {
    struct Failure: Error, CustomStringConvertible {
        let cause: PortListenerError

        var description: String {
            cause.description(setting: "CONSOLE_ADDRESS (--console-address)")
        }
    }

    private static let connectionsMax = 256

    /// Runs `body` while the port, if there is one, is open.
    static func serve(
        _ gateway: NodeHost, http: PortListener.Initializer?, _ body: () async throws -> Void
    ) async throws {
        guard let address = gateway.configuration.http.consoleAddress else {
            return try await body()
        }
        var port = gateway.port(http: http)
        port.address = "\(address)"
        port.connectionsMax = min(port.connectionsMax, connectionsMax)
        let listener: PortListener
        do { listener = try await PortListener.bind(port) } catch { throw Failure(cause: error) }
        gateway.logger.info("listening for the console", metadata: ["address": "\(address)"])
        let result: Result<Void, any Error>
        do { result = .success(try await body()) } catch { result = .failure(error) }
        await listener.close()
        try result.get()
    }
}
