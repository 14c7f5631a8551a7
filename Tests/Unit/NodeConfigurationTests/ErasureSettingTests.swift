import Core
import Testing

@testable import NodeConfiguration

struct ErasureSettingTests {
    private func load(_ settings: [String: String]) throws -> ErasureSetting? {
        let key = "00112233445566778899aabbccddeeff0123456789abcdeffedcba9876543210"
        var environment = [
            "NODE_TYPE": "coordinator", "CLUSTER_SECRET": key, "DATA_PATH": "/absent",
        ]
        if settings["NODE_TYPE"] == nil { environment["SEED_NODES"] = "127.0.0.2,127.0.0.3" }
        return try NodeConfiguration.load(
            ConfigurationSources(
                flags: [:], environment: environment.merging(settings) { $1 }, yamlPath: nil,
                machine: .init(hostName: "host-7", address: "127.0.0.1"))
        ).configuration.erasureCoding
    }

    @Test func `the default is distinguished from an explicit value`() throws {
        #expect(try load([:]) == nil)
        #expect(try load(["ERASURE_CODING": "OFF"]) == .off)
        #expect(try load(["ERASURE_CODING": "3+2"])?.description == "3+2")
    }

    @Test(arguments: [
        (["ERASURE_CODING": "3+9"], "use one of off, auto, 2+1"),
        (["ERASURE_CODING": "3+2", "REPLICATION_FACTOR": "2"], "needs 3 copies"),
        (["ERASURE_CODING": "3+2", "NODE_TYPE": "all"], "needs 5 disks"),
    ]) func `a profile that cannot fit is refused`(settings: [String: String], reason: String) {
        let error = #expect(throws: (any Error).self) { try load(settings) }
        #expect(error.map { "\($0)" }?.contains(reason) == true)
    }
}
