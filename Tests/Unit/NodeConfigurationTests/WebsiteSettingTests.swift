import NodeSettings
import Testing

@testable import NodeConfiguration

struct WebsiteSettingTests {
    private func load(_ domain: String) throws -> NodeConfiguration {
        let key = "00112233445566778899aabbccddeeff0123456789abcdeffedcba9876543210"
        let environment = [
            "NODE_TYPE": "gateway", "CLUSTER_SECRET": key, "ENCRYPTION_KEY": String(key.reversed()),
            "SEED_NODES": "127.0.0.2:9000", "S3_DOMAIN": "s3.test", "WEBSITE_DOMAIN": domain,
        ]
        return try NodeConfiguration.load(
            ConfigurationSources(
                flags: [:], environment: environment, yamlPath: nil,
                machine: .init(hostName: "host-7", address: "127.0.0.1"))
        ).configuration
    }

    @Test func `the domain is read in lower case`() throws {
        #expect(try load("Web.Test").settings[.s3.websiteDomain] == "web.test")
    }

    @Test(arguments: [
        ("S3.test", "is the same as S3_DOMAIN"), ("https://web.test", "is not a domain"),
        ("*.web.test", "is not a domain"), ("web.test:80", "is not a domain"),
    ]) func `an unusable domain is refused`(domain: String, reason: String) {
        let error = #expect(throws: (any Error).self) { try load(domain) }
        #expect(error.map { "\($0)" }?.contains(reason) == true)
    }
}
