import Core
import Foundation
import Logging
import NodeSettings
import Testing

@testable import NodeConfiguration

private let key = "00112233445566778899aabbccddeeff0123456789abcdeffedcba9876543210"
private let otherKey = "ff112233445566778899aabbccddeeff0123456789abcdeffedcba9876543210"
private let storage = [
    "NODE_TYPE": "storage", "SEED_NODES": "a:9000,b:9000", "CAPACITY_GB": "100",
    "CLUSTER_SECRET": key,
]

/// Loads a storage node's environment with `changes`.
private func load(
    _ changes: [String: String] = [:], flags: [String: String] = [:], yaml: String? = nil
) throws -> LoadedConfiguration {
    try NodeConfiguration.load(
        ConfigurationSources(
            flags: flags, environment: storage.merging(changes) { $1 }, yamlPath: yaml,
            machine: .init(hostName: "host-7", address: "10.1.2.3")))
}

private func problems(_ changes: [String: String] = [:], yaml: String? = nil) throws -> [String] {
    try #require(throws: ConfigurationProblems.self) { try load(changes, yaml: yaml) }
        .problems.map(\.description)
}

private func utf16(_ text: String) -> [UInt8] {
    ("\u{FEFF}" + text).utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
}

/// Settings as people, editors and environment files write them.
@Suite struct WrittenFormTests {
    private static let everySetting = [
        "NODE_TYPE": "storage", "NODE_ID": "s1", "LISTEN_ADDRESS": "127.0.0.1:9100",
        "DATA_PATH": "/nonexistent/data", "SEED_NODES": "a:1,b:2", "CAPACITY_GB": "100",
        "REPLICATION_FACTOR": "2", "ZONE": "z1", "CLUSTER_SECRET": key, "REPAIR_DELAY": "5m",
        "GATEWAY_MEMORY": "1GiB", "STALE_UPLOADS_EXPIRY": "off", "FORM_CLUSTER": "never",
        "LOG_LEVEL": "debug", "S3_DOMAIN": "s3.example.com", "STORAGE_BACKEND": "sqlite",
    ]

    @Test(arguments: [
        ("", " "), (" ", ""), ("\t", "\t"), ("", "\r"), ("", "\r\n"), ("\u{FEFF}", ""),
        ("\u{A0}", "\u{200B}"),
    ])
    func `padding around values and names changes nothing`(before: String, after: String) throws {
        let expected = try load(Self.everySetting).configuration
        #expect(expected.capacityBytes == 100_000_000_000)
        let padded = Self.everySetting.mapValues { before + $0 + after }
        #expect(try load(padded).configuration == expected)
        let flags = padded.map { ($0.key.lowercased(), $0.value) }
        #expect(try load(flags: Dictionary(uniqueKeysWithValues: flags)).configuration == expected)
        #expect(try load([before + "ZONE" + after: "z9"]).configuration.zone == "z9")
    }

    @Test func `quotation marks from an environment file are removed, except from the root secret`()
        throws
    {
        let quoted = try load(Self.everySetting.mapValues { "\"\($0)\"" })
        #expect(try quoted.configuration == load(Self.everySetting).configuration)
        let loaded = try load(["ROOT_ACCESS_KEY": "'root'", "ROOT_SECRET_KEY": "'hunter2hunter2'"])
        #expect(loaded.configuration.rootKey?.accessKey == "root")
        #expect(loaded.configuration.rootKey?.secretKey.value == "'hunter2hunter2'")
        #expect(loaded.warnings.map(\.place) == ["environment ROOT_SECRET_KEY"])
    }

    @Test func `a blank flag or variable leaves the setting to the next source`() throws {
        let flags = ["data_path": "", "bootstrap_expect": "", "repair_delay": " ", "zone": ""]
        let loaded = try load(["ZONE": "z1", "LOG_LEVEL": "\r", "DST_CONFIG": " "], flags: flags)
        #expect(try loaded.configuration == load(["ZONE": "z1"]).configuration)
    }

    @Test(arguments: [
        ("1.5TB", 1_500_000_000_000), ("100G", 100_000_000_000), ("100Gi", 107_374_182_400),
        ("0.5", 500_000_000), ("2 t", 2_000_000_000_000),
    ])
    func `capacities are read in their unit`(text: String, bytes: Int) throws {
        #expect(try load(["CAPACITY_GB": text]).configuration.capacityBytes == bytes)
    }

    @Test(arguments: ["auto", " AUTO "])
    func `an automatic capacity has no size`(text: String) throws {
        #expect(try load(["CAPACITY_GB": text]).configuration.capacityBytes == nil)
        #expect(try problems(["CAPACITY_GB": "automatic"]).first?.contains("or auto") == true)
    }

    @Test func `every size, duration, level and list setting takes the common forms`() throws {
        let configuration = try load([
            "GATEWAY_MEMORY": "0.5Gi", "REPAIR_DELAY": "1h30m", "GARBAGE_GRACE": "90 min",
            "SWEEP_AGE": "1.5d", "STALE_UPLOADS_EXPIRY": "2w", "LOG_LEVEL": "WARN",
            "SEED_NODES": "a:1 b:2,\n c:3,",
        ]).configuration
        #expect(configuration.settings[.s3.gatewayMemory] == 512 << 20)
        #expect(configuration.settings[.data.repairDelay] == .seconds(5400))
        #expect(configuration.settings[.data.garbageGrace] == .seconds(5400))
        #expect(configuration.settings[.data.sweepAge] == .seconds(36 * 3600))
        #expect(configuration.settings[.data.staleUploadsExpiry] == .seconds(14 * 86400))
        #expect(configuration.settings[.log.level] == .warning)
        #expect(configuration.seeds.map(\.description) == ["a:1", "b:2", "c:3"])
    }

    @Test(arguments: ["coordinator", "gateway"])
    func `only storage nodes read the capacity`(role: String) throws {
        let settings = ["NODE_TYPE": role, "ENCRYPTION_KEY": key, "CAPACITY_GB": "0"]
        #expect(try load(settings).configuration.capacityBytes == 0)
        #expect(try problems(["CAPACITY_GB": "0"]).first?.contains("0 is too small") == true)
    }

    @Test func `a gateway without a root key warns`() throws {
        var settings = ["NODE_TYPE": "gateway", "ENCRYPTION_KEY": key]
        #expect(try load(settings).warnings.map(\.name) == ["ROOT_ACCESS_KEY"])
        settings["ROOT_ACCESS_KEY"] = "root"
        settings["ROOT_SECRET_KEY"] = "hunter2hunter2"
        #expect(try load(settings).warnings.isEmpty)
    }

    @Test func `control characters in messages are escaped`() throws {
        let found = try problems(["ZONE": "a\rb\u{1B}[2J", "DATA_PATH": "/da\u{200B}ta"])
        #expect(found.count == 2)
        #expect(found.contains { $0.contains(#"'a\rb\u001b[2J'"#) }, "\(found)")
        #expect(found.contains { $0.contains(#"'/da\u200bta'"#) }, "\(found)")
    }

    @Test func `a node whose data is in a whitespace-padded directory keeps using it`() throws {
        let directory = try TemporaryDirectory()
        let path = directory.path + "/data"
        func createNode(_ name: String) throws {
            try FileManager.default.createDirectory(
                atPath: directory.path + "/" + name, withIntermediateDirectories: false)
            _ = try directory.file(name + "/node.json", "{}")
        }
        #expect(try load(["DATA_PATH": path + " "]).configuration.dataPath == path)
        #expect(try problems(["DATA_PATH": path + " # the big disk"]).count == 1)
        try createNode("data ")
        let loaded = try load(["DATA_PATH": path + " "])
        #expect(loaded.configuration.dataPath == path + " ")
        #expect(loaded.warnings.count == 1)
        try createNode("data")
        #expect(try problems(["DATA_PATH": path + " "]).first?.contains("both") == true)
    }

    @Test(arguments: [
        Array("\u{FEFF}\(key)\r\n\(otherKey)\r\n".utf8), Array("\(key),\n\n\t\(otherKey) ".utf8),
        utf16("\(key)\r\n\(otherKey)\r\n"),
    ])
    func `a secret file holds one key per line, in any common encoding`(bytes: [UInt8]) throws {
        let directory = try TemporaryDirectory()
        let path = directory.path + "/secret"
        try Data(bytes).write(to: URL(fileURLWithPath: path))
        let loaded = try load(["CLUSTER_SECRET": "", "CLUSTER_SECRET_FILE": path + "\r"])
        #expect(
            loaded.configuration.clusterSecrets.map { Hex.encode($0.value) } == [key, otherKey])
        withExtendedLifetime(directory) {}
    }

    @Test func `a missing half of a key list and an endless file are refused`() throws {
        #expect(try problems(["CLUSTER_SECRET": key + ","]).first?.contains("has 0") == true)
        let endless = try problems(["CLUSTER_SECRET": "", "CLUSTER_SECRET_FILE": "/dev/zero"])
        #expect(endless.count == 1 && endless[0].contains("is larger than 64 KiB"))
    }

    @Test(arguments: [
        Array("\u{FEFF}zone: \" z1 \"\r\nlog_level: warn\r\n".utf8),
        utf16("zone: z1\r\nlog_level: warn\r\n"),
    ])
    func `YAML saved on Windows is read`(bytes: [UInt8]) throws {
        let directory = try TemporaryDirectory()
        let path = directory.path + "/node.yaml"
        try Data(bytes).write(to: URL(fileURLWithPath: path))
        let configuration = try load(["DST_CONFIG": path + " "]).configuration
        #expect(configuration.zone == "z1" && configuration.settings[.log.level] == .warning)
        withExtendedLifetime(directory) {}
    }

    @Test(arguments: [
        ("node_type: storage\nzone:b\n", ":2: is not YAML (no space after the colon)"),
        ("node_type:storage\nzone: b\n", ":1: is not YAML (no space after the colon)"),
        ("NODE_TYPE=storage\nZONE=b\n", ":1: is not YAML ('=' in place of a colon)"),
        ("node_type: storage\n\tzone: b\n", ":2: is not YAML (a tab starts the line)"),
        ("node_type: storage\nzone: \"b\n\n", ":2: is not YAML ("),
        ("node_type: storage\nzone: \u{1}\n", ":2: is not YAML (control characters"),
        ("node_type:\u{A0}storage\n", #":1: is not YAML ('\u00a0' in place of a space"#),
        ("node_type:\n", ":1: node_type: is empty"),
    ])
    func `one mistake in a file is one problem, on its line`(text: String, expected: String) throws
    {
        let directory = try TemporaryDirectory()
        let path = try directory.file("node.yaml", text)
        let found = try problems(["NODE_TYPE": ""], yaml: path)
        #expect(found.count == 1 && found[0].hasPrefix(path + expected), "\(found)")
        withExtendedLifetime(directory) {}
    }

    @Test(arguments: [
        ("DATAPATH", "DATA_PATH"), ("DATA_DIR", "DATA_PATH"), ("data_path", "DATA_PATH"),
        ("REPLICATON_FACTOR", "REPLICATION_FACTOR"), ("SEED_NODE", "SEED_NODES"), ("ZOEN", "ZONE"),
        ("NODEID", "NODE_ID"), ("LISTEN_ADDR", "LISTEN_ADDRESS"), ("LOG-LEVEL", "LOG_LEVEL"),
        ("ENCRIPTION_KEY_FILE", "ENCRYPTION_KEY_FILE"), ("DSTORAGE_ZONE", "ZONE"),
    ])
    func `a variable that is nearly a setting gets a warning`(name: String, meant: String) throws {
        #expect(
            try load([name: "hunter2"]).warnings.map(\.description) == [
                "environment \(name): is not a setting and is ignored; did you mean \(meant)?"
            ])
    }

    @Test func `a misspelled variable is shown with the problem that it causes`() throws {
        let error = try #require(throws: ConfigurationProblems.self) {
            try load(["NODE_TYPE": "", "NODE_TPYE": "storage"])
        }
        #expect(error.warnings.map(\.advice) == ["did you mean NODE_TYPE?"])
    }

    @Test func `an ordinary environment gets no warning`() throws {
        let names = """
            PATH HOME HOSTNAME LANG LOGNAME TERM TZ PWD DONE NONE ONE OZONE NODE_ENV NODE_IP \
            NODE_UID NODE_PID NODE_NAME NODE_PATH NODE_VERSION CODE_TYPE GLOG_LEVEL LOG_FILE \
            LOG_DIR LISTEN_FDS LISTEN_PID XDG_DATA_DIRS MANPATH AWS_REGION AWS_ACCESS_KEY_ID \
            S3_BUCKET CLUSTER_ID CLUSTER_SIZE KUBERNETES_SERVICE_HOST GATEWAY_PORT INVOCATION_ID \
            STATE_DIRECTORY DSTORAGE_IMAGE DISCOVERY_URL MYSQL_ROOT_USER npm_lifecycle_event _
            """.listItems
        let loaded = try load(Dictionary(uniqueKeysWithValues: names.map { ($0, "x") }))
        #expect(loaded.warnings.isEmpty, "\(loaded.warnings)")
    }
}
