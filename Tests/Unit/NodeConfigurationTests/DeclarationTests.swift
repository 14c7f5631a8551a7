import NodeSettings
import Testing

@testable import NodeConfiguration

struct DeclarationTests {
    private func load(_ more: [String: String]) throws -> NodeSettings {
        let base = [
            "NODE_TYPE": "storage", "SEED_NODES": "a:1", "DATA_PATHS": "/a,/b",
            "CLUSTER_SECRET": "00112233445566778899aabbccddeeff0123456789abcdeffedcba9876543210",
        ]
        return try NodeConfiguration.load(
            ConfigurationSources(
                flags: [:], environment: base.merging(more) { $1 }, yamlPath: nil,
                machine: .init(hostName: "host-7", address: "127.0.0.1"))
        ).configuration.settings
    }

    @Test func `variables and flags are unique`() {
        let flags = Setting.all.map(\.flag) + Setting.all.compactMap(\.shortFlag) + ["config"]
        #expect(Set(flags).count == flags.count)
        #expect(Set(Setting.variableNames).count == Setting.variableNames.count)
    }

    @Test func `off replaces a default, and nothing else changes`() throws {
        var settings = try load(["SCRUB_INTERVAL": "off"])
        #expect(settings[.data.scrubInterval] == nil)
        #expect(settings != NodeSettings())
        settings[.data.scrubInterval] = .seconds(7 * 86400)
        #expect(settings == NodeSettings())
    }

    /// Any text is the name of a file.
    @Test(
        arguments: Setting.all.filter { $0 is any FormattedSetting && !$0.name.hasSuffix("_FILE") })
    func `a bad value of a typed setting is one problem`(setting: Setting) {
        var environment = [setting.name: "? ?"]
        if setting == .node.joinToken { environment["CLUSTER_SECRET"] = "" }
        let error = #expect(throws: ConfigurationProblems.self) { try load(environment) }
        #expect(error?.problems.map(\.place) == ["environment \(setting.name)"])
    }
}
