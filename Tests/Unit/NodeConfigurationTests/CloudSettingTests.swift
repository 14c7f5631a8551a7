import NodeSettings
import Testing

@testable import NodeConfiguration

private let key = "00112233445566778899aabbccddeeff0123456789abcdeffedcba9876543210"
private let secret = "gcp:projects/p/secrets/s/versions/latest"

private func load(_ role: String, _ more: [String: String]) throws -> NodeConfiguration {
    let base = ["NODE_TYPE": role, "SEED_NODES": "a:1,b:1,c:1", "CAPACITY_GB": "1"]
    return try NodeConfiguration.load(
        ConfigurationSources(
            flags: [:], environment: base.merging(more) { $1 }, yamlPath: nil,
            machine: .init(hostName: "host-7", address: "127.0.0.1"))
    ).configuration
}

struct CloudSettingTests {
    @Test func `a token source replaces the cluster secret`() throws {
        let configuration = try load("storage", ["JOIN_TOKEN_SOURCE": secret])
        #expect(configuration.tokenStore.source?.description == secret)
        #expect(configuration.settings[.node.terminationHookTimeout] == .seconds(840))
    }

    @Test(arguments: [
        ("storage", ["JOIN_TOKEN_SOURCE": secret], "conflicts with CLUSTER_SECRET"),
        ("coordinator", ["JOIN_TOKEN_SOURCE": secret], "cannot join with a token"),
        ("coordinator", ["STORAGE_TOKEN_TARGET": "s"], "is not a secret reference"),
        (
            "coordinator", ["STORAGE_TOKEN_TARGET": "gcp:projects/p/secrets/s/versions/1"],
            "fixed version"
        ),
        (
            "coordinator", ["GATEWAY_TOKEN_TARGET": "azure:https://v.vault.azure.net/secrets/s/1"],
            "fixed version"
        ),
        (
            "coordinator", ["STORAGE_TOKEN_TARGET": secret, "GATEWAY_TOKEN_TARGET": secret],
            "the same secret"
        ),
        ("storage", ["LAUNCH_HOOK": "dst-launching"], "needs LIFECYCLE=aws"),
        ("storage", ["TERMINATION_HOOK_TIMEOUT": "3h"], "out of range"),
    ])
    func `bad settings are refused`(role: String, settings: [String: String], expected: String) {
        let error = #expect(throws: ConfigurationProblems.self) {
            try load(role, settings.merging(["CLUSTER_SECRET": key]) { $1 })
        }
        #expect(error?.description.contains(expected) == true)
    }
}
