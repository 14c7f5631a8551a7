import Testing
import Vault

@testable import NodeConfiguration

struct VaultSettingTests {
    private static let key = "00112233445566778899aabbccddeeff0123456789abcdeffedcba9876543210"
    private let vault = [
        "KMS_VAULT_URL": "https://127.0.0.1:8200", "KMS_VAULT_TOKEN": "hush",
        "KMS_VAULT_RING_KEY": "ring",
    ]

    private func load(_ layers: [String: String]...) throws -> LoadedConfiguration {
        let base = ["NODE_TYPE": "gateway", "CLUSTER_SECRET": Self.key, "SEED_NODES": "127.0.0.2"]
        return try NodeConfiguration.load(
            ConfigurationSources(
                flags: [:], environment: layers.reduce(base) { $0.merging($1) { $1 } },
                yamlPath: nil, machine: .init(hostName: "host-7", address: "127.0.0.1")))
    }

    @Test func `the variables of Vault's own clients change nothing`() throws {
        let own = ["ENCRYPTION_KEY": Self.key]
        let stray = try load(own, ["VAULT_ADDR": "?", "VAULT_TOKEN": "a", "VAULT_NAMESPACE": "b"])
        #expect(stray.configuration.vault == nil)
        #expect(try "\(stray.warnings)" == "\(load(own).warnings)")
    }

    @Test func `a transit key replaces ENCRYPTION_KEY and its file, and no token is shown`() throws
    {
        let loaded = try load(vault, ["ENCRYPTION_KEY_FILE": "/nonexistent/encryption-key"])
        #expect(loaded.configuration.encryptionKeys.isEmpty && loaded.configuration.canWrapKeyRing)
        #expect(!(loaded.report + "\(loaded.configuration)").contains("hush"))
    }

    @Test func `other roles need no credentials`() throws {
        let loaded = try load(
            vault, ["NODE_TYPE": "storage", "CAPACITY_GB": "1", "KMS_VAULT_TOKEN": ""])
        #expect(loaded.configuration.vault == nil)
    }

    @Test func `a key of SSE-KMS is cached for a minute by default`() throws {
        #expect(try load(vault).configuration.vault?.cacheLifetime == .seconds(60))
    }

    @Test(arguments: [
        ("DEFAULT_KEY", "ring", "of the key ring"), ("DEFAULT_KEY", "../k", "not the name"),
        ("CACHE_TTL", "2h", "out of range"),
    ])
    func `bad SSE-KMS settings are refused`(name: String, value: String, message: String) throws {
        let error = try #require(throws: ConfigurationProblems.self) {
            try load(vault, ["SSE_KMS_" + name: value])
        }
        #expect("\(error)".contains(message))
    }

    @Test(arguments: [
        ("URL", "", "but a transit key is"), ("URL", "https://a:hush@127.0.0.1", "not the URL"),
        ("TOKEN", "", "but KMS_VAULT_URL is"), ("TOKEN", "hush hush", "not a valid credential"),
        ("ROLE_ID", "role", "conflicts with"), ("RING_KEY", "", "a gateway needs it"),
        ("RING_KEY", "a/b", "not the name"), ("OLD_RING_KEY", "ring", "is the same"),
        ("MOUNT", "../sys", "not a path"), ("CA_FILE", #filePath, "holds no certificate"),
    ])
    func `bad settings are refused`(name: String, value: String, message: String) throws {
        let error = try #require(throws: ConfigurationProblems.self) {
            try load(vault, ["KMS_VAULT_" + name: value])
        }
        #expect("\(error)".contains(message) && !"\(error)".contains("hush"))
    }
}
