import ArgumentParser
import Core
import Foundation
import HTTPTransport
import NodeConfiguration

/// `dstnode prove`: stores an object through one gateway, reads it back through each, compares.
struct ProveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "prove",
        abstract: "Run a smoke test: write an object, read it back and delete it.")

    static let bucket = "dst-proof"
    static let objectBytes = 1 << 20
    private static let standardTimeout: DurationOption = "30s"

    @Option(
        help:
            "How long to retry. Default: \(standardTimeout), but an unreachable gateway fails at once."
    )
    var timeout: DurationOption?
    @Option(
        parsing: .upToNextOption,
        help: "host:port or https://host:port of more gateways to read back through.")
    var also: [String] = []
    @OptionGroup var options: ClientOptions

    func run() async throws {
        let limit = try (timeout ?? Self.standardTimeout).value(of: "--timeout")
        let client = try options.client()
        var gateways = [client]
        // An endpoint that the user names may be a load balancer in front of plain HTTP.
        let peerTLS = options.namesEndpoint(SettingText.environment) ? nil : client.tls
        if let home = options.home {
            for (name, address) in try DevHome(path: home).addresses()
            where name.hasPrefix("gateway") {
                let other = try client.at(address, tls: peerTLS)
                if other.endpoint != client.endpoint { gateways.append(other) }
            }
        }
        for text in also {
            let tls =
                text.contains("://")
                ? try ClientTLS(
                    for: text.trimmed, caFile: options.caFile, environment: SettingText.environment)
                : peerTLS
            gateways.append(try client.at(HostPort(argument: text), tls: tls))
        }
        try await retry(gateways, until: .now + limit)
        Terminal.print(
            "stored \(ByteSize.format(Self.objectBytes)) through \(gateways[0].endpoint), read it "
                + "back through \(gateways.map(\.endpoint).joined(separator: " and ")), equal")
    }

    private func retry(_ gateways: [SignedClient], until deadline: ContinuousClock.Instant)
        async throws
    {
        var isUnreachableReported = false
        while true {
            let problem: String?
            do {
                problem = try await attempt(gateways)
            } catch let error as EndpointConnection.Unreachable where timeout != nil {
                if !isUnreachableReported { Terminal.printError("\(error)") }
                isUnreachableReported = true
                problem = "\(error)"
            }
            guard let problem else { return }
            guard ContinuousClock.now < deadline else {
                Terminal.printError("the smoke test failed: \(problem)")
                throw ExitCode(1)
            }
            try await Task.sleep(for: .milliseconds(200))
        }
    }

    /// - Returns: What went wrong; `nil` if nothing did.
    private func attempt(_ gateways: [SignedClient]) async throws -> String? {
        var random = SystemRandomNumberGenerator()
        let bytes = (0..<Self.objectBytes / 8).flatMap { _ in
            (random.next() as UInt64).bigEndianBytes
        }
        let key = "/\(Self.bucket)/proof-\(Hex.encode(bytes.prefix(8)))"
        let made = try await gateways[0].send("PUT", "/\(Self.bucket)")
        guard made.isSuccess || made.status == 409 else { return describe("PUT bucket", made) }
        let put = try await gateways[0].send("PUT", key, body: bytes)
        guard put.isSuccess else { return describe("PUT", put) }
        for gateway in gateways {
            let got = try await gateway.send("GET", key)
            guard got.isSuccess else { return describe("GET \(gateway.endpoint)", got) }
            guard got.body == bytes else { return "\(gateway.endpoint) returned different bytes" }
        }
        let deleted = try await gateways[0].send("DELETE", key)
        return deleted.isSuccess ? nil : describe("DELETE", deleted)
    }

    private func describe(_ what: String, _ response: SignedClient.Response) -> String {
        "\(what): \(response.status) \(SignedClient.errorText(response.text))"
    }
}
