import Core
import NodeConfiguration
import Testing

@testable import CLI
@testable import NodeAssembly

@Suite struct MissingNetworkTests {
    private static let settings = [
        "NODE_TYPE": "storage", "CAPACITY_GB": "1", "SEED_NODES": "c1:9000,c2:9000",
        "CLUSTER_SECRET": "00112233445566778899aabbccddeeff0123456789abcdeffedcba9876543210",
    ]

    /// What a node `s1` does where the ways to its two coordinators are these.
    private func refusal(
        _ first: MissingNetwork.Route, _ second: MissingNetwork.Route, address: String? = nil,
        _ settings: [String: String] = [:]
    ) throws -> MissingNetwork? {
        let loaded = try NodeConfiguration.load(
            ConfigurationSources(
                flags: [:], environment: Self.settings.merging(settings) { $1 }, yamlPath: nil,
                machine: .init(hostName: "s1", address: address)))
        do throws(MissingNetwork) {
            try MissingNetwork.check(loaded) { $0.host == "c1" ? first : second }
            return nil
        } catch {
            return error
        }
    }

    @Test func `a node without a network exits with code 75 instead of advertising its name`()
        throws
    {
        let error = try #require(try refusal(.unreachable, .unreachable))
        #expect(error.advertised == HostPort(host: "s1", port: 9000))
        #expect(ExitReason(error).exitCode.rawValue == 75)
        // A coordinator finds itself by its own name.
        #expect(try refusal(.local, .unreachable) != nil)
    }

    @Test func `a node that can reach a peer continues to start`() throws {
        #expect(try refusal(.local, .local) == nil)
        #expect(try refusal(.unreachable, .reachable) == nil)
    }

    @Test func `a node that knows its address continues to start`() throws {
        #expect(try refusal(.unreachable, .unreachable, address: "10.0.0.21") == nil)
        for name in ["ADVERTISE_ADDRESS", "LISTEN_ADDRESS"] {
            #expect(try refusal(.unreachable, .unreachable, [name: "10.0.0.21:9000"]) == nil)
        }
    }

    @Test func `the loopback address is recognized as local`() {
        #expect(MissingNetwork.route(to: HostPort(host: "127.0.0.1", port: 9000)) == .local)
    }
}
