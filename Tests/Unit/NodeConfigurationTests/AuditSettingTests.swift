import NodeSettings
import Testing

@testable import NodeConfiguration

private func loadGateway(_ more: [String: String]) throws -> LoadedConfiguration {
    let key = "00112233445566778899aabbccddeeff0123456789abcdeffedcba9876543210"
    let base = [
        "NODE_TYPE": "gateway", "CLUSTER_SECRET": key, "ENCRYPTION_KEY": String(key.reversed()),
        "SEED_NODES": "127.0.0.2:9000",
    ]
    return try NodeConfiguration.load(
        ConfigurationSources(
            flags: [:], environment: base.merging(more) { $1 }, yamlPath: nil,
            machine: .init(hostName: "host-7", address: "127.0.0.1")))
}

struct AuditSettingTests {
    @Test func `by default, writes go to standard output and never block`() throws {
        let node = try loadGateway([:]).configuration
        #expect(
            node.auditDestination == .standardOutput && node.settings[.log.auditOverflow] == .drop)
        #expect(!node.settings[.log.auditReads] && node.settings[.log.auditBuffer] == 16 << 20)
    }

    @Test func `the token and the URL's query are never shown`() throws {
        let url = "https://127.0.0.1:8443/in?key=hush"
        let loaded = try loadGateway(["AUDIT_LOG": url, "AUDIT_TOKEN": "hush"])
        #expect(loaded.configuration.auditDestination == .endpoint(url: Redacted(url)))
        #expect(loaded.report.contains("https://127.0.0.1:8443/in?<redacted>"))
        #expect(!(loaded.report + "\(loaded.configuration)").contains("hush"))
    }

    @Test func `a setting of another sink causes a warning`() throws {
        let warnings = try loadGateway(["AUDIT_ROTATE_KEEP": "3"]).warnings
        #expect("\(warnings)".contains("AUDIT_ROTATE_KEEP: has no effect"))
    }

    @Test(arguments: [
        ("AUDIT_LOG", "audit.log", "is not an audit destination"),
        ("AUDIT_LOG", "/var/log/", "is not the path of a file"),
        ("AUDIT_LOG", "https://user:hush@127.0.0.1/", "is not a valid HTTP URL"),
        ("AUDIT_LOG", "syslog://127.0.0.1", "is not a valid HTTP URL"),
        ("AUDIT_READS", "maybe", "is not a boolean"),
        ("AUDIT_OVERFLOW", "blok", "did you mean block?"),
        ("AUDIT_BUFFER", "1KiB", "is too small"),
        ("AUDIT_ROTATE_SIZE", "big", "is not a size"),
        ("AUDIT_ROTATE_KEEP", "0", "from 1 to 1000"),
        ("AUDIT_TOKEN", "hush\nx: y", "is not a valid bearer token"),
    ])
    func `bad values are refused`(name: String, value: String, message: String) {
        let error = #expect(throws: ConfigurationProblems.self) { try loadGateway([name: value]) }
        let text = error.map { "\($0)" } ?? ""
        #expect(text.contains(message) && !text.contains("hush"))
    }
}
