import Foundation
import NodeSettings
import Testing

@testable import NodeConfiguration

struct MinIOSettingTests {
    private static let password = "u7Qw2-xk9Lr4-Zt8b"

    /// In the image. `variables` are `NAME=value` words; an empty value unsets.
    private func load(
        _ command: String? = "server /data", _ variables: String = "", volumes: [String] = [],
        isDataAnonymous: Bool = false
    ) throws -> LoadedConfiguration {
        var environment = [
            "DEFAULT_NODE_TYPE": "all", "DATA_PATH": "/var/lib/dstorage",
            "LISTEN_ADDRESS": "0.0.0.0:9000", "MINIO_ROOT_USER": "admin",
            "MINIO_ROOT_PASSWORD": Self.password,
        ]
        for word in variables.split(separator: " ") {
            let name = word.prefix { $0 != "=" }
            environment[String(name)] = String(word.dropFirst(name.count + 1))
        }
        var machine = ConfigurationSources.Machine(hostName: "host", address: "127.0.0.1")
        machine.serverArguments = command.flatMap { MinIOArguments.words(in: $0.listItems) }
        machine.isImage = true
        machine.isOnVolume = { path in volumes.contains { path.hasPrefix($0) } }
        machine.isOnAnonymousVolume = { isDataAnonymous && $0.hasPrefix("/data") }
        machine.localHosts = { hosts, _ in hosts.filter { ["n1", "n09"].contains($0) } }
        return try NodeConfiguration.load(
            ConfigurationSources(
                flags: [:], environment: environment, yamlPath: nil, machine: machine))
    }

    private func refusal(_ body: () throws -> LoadedConfiguration) -> String {
        #expect(throws: ConfigurationProblems.self) { try body() }?.description ?? ""
    }

    @Test(arguments: ["server /d{1...2}", "server /d1 /d2/"])
    func `several drives are DATA_PATHS`(command: String) throws {
        let node = try load(command).configuration
        #expect(node.disks.paths == ["/d1", "/d2"] && node.dataPath == "/d1")
        let own = try load(command, volumes: ["/var/lib/dstorage"]).configuration
        #expect(own.dataPath == "/var/lib/dstorage")
    }

    @Test(arguments: [
        ("server /data --address :9100 --console-address :9101", ""),
        ("server --console-address=\":9101\" --address=0.0.0.0:9100 /data/", ""),
        ("--quiet server -address :9100 /data -console-address ':9101' --json", ""),
        ("server /data --address :9100", "LISTEN_ADDRESS=0.0.0.0:1 MINIO_CONSOLE_ADDRESS=:9101"),
        ("server --console-address :9101", "MINIO_VOLUMES=/data MINIO_ADDRESS=:9100"),
        ("start", "MINIO_DATA_DIR=/data MINIO_API_PORT_NUMBER=9100 MINIO_CONSOLE_PORT_NUMBER=9101"),
    ]) func `the usual spellings mean the same`(command: String, variables: String) throws {
        let loaded = try load(command, variables)
        let node = loaded.configuration
        #expect(node.isStandalone && node.dataPath == "/data")
        #expect(node.listenAddress.description == "0.0.0.0:9100")
        #expect(node.http.consoleAddress?.description == "0.0.0.0:9101")
        #expect(node.rootKey?.secretKey.value == Self.password)
        #expect(loaded.warnings.isEmpty)
        #expect(!loaded.report.contains(Self.password))
    }

    @Test(arguments: [
        ("server", "has no directory"), ("server /a /a", "twice"),
        ("server /data{4...1}", "no valid range"), ("server http://a/data", "none of its servers"),
        ("server http://host/a /b", "only URLs"), ("server http://host", "and a directory"),
        ("server http://host/a http://host:9000/a", "twice"),
        ("server http://n{1...32}/a", "more than 31 servers"),
        ("server https://host/a https://b/a", "no certificate"),
        ("server /data --sftp=address=:22", "--sftp: is not supported"),
        ("server /data --address", "--address: has no value"),
        ("server /data --address :70000", "is not an address"),
        ("server /data --console-address :9000", "the same port"),
    ]) func `a command that cannot work is refused`(command: String, reason: String) {
        #expect(refusal { try load(command) }.contains(reason))
    }

    @Test(arguments: [
        "MINIO_KMS_SECRET_KEY=hidden", "MINIO_KMS_AUTO_ENCRYPTION=on", "MINIO_WORM=on",
        "MINIO_IDENTITY_LDAP_SERVER_ADDR=hidden", "MINIO_AUDIT_WEBHOOK_ENABLE_A=on",
        "MINIO_POLICY_PLUGIN_URL=hidden", "MINIO_API_ROOT_ACCESS=off", "MINIO_SCHEME=https",
        "MINIO_STORAGE_CLASS_STANDARD=EC:2", "MINIO_DISTRIBUTED_MODE_ENABLED=yes",
        "MINIO_PROMETHEUS_AUTH_TYPE=basic", "MINIO_ROOT_USER=a,b", "MINIO_CONFIG_ENV_FILE=/a",
        "MINIO_ROOT_PASSWORD=hidden",
        "MINIO_ROOT_USER= MINIO_ROOT_PASSWORD=", "MINIO_ROOT_USER_FILE=/absent MINIO_ROOT_USER=",
        "ROOT_SECRET_KEY=hidden-too", "DATA_PATH=/other", "NODE_TYPE=storage",
        "S3_REGION=a MINIO_REGION=b", "MINIO_DEFAULT_BUCKETS=Bad_Name",
    ]) func `protection and conflicts are refused by name`(variables: String) {
        let text = refusal { try load("server /data", variables) }
        #expect(text.contains(variables.prefix { $0 != "=" }))
        #expect(!text.contains("hidden") && !text.contains(Self.password))
    }

    @Test(arguments: [
        "MINIO_UPDATE=off", "MINIO_KMS_AUTO_ENCRYPTION=off", "MINIO_STORAGE_CLASS_RRS=EC:1",
        "MINIO_AUDIT_WEBHOOK_ENDPOINT_A=a MINIO_AUDIT_WEBHOOK_ENABLE_A=off", "MINIO_ACCESS_KEY=app",
        "MINIO_ROOT_PASSWORD=minioadmin", "MINIO_DEFAULT_BUCKETS=site:public",
    ]) func `other variables get a warning`(variables: String) throws {
        let place = "environment \(variables.prefix { $0 != "=" })"
        #expect(try load("server /data", variables).warnings.map(\.place).contains(place))
    }

    @Test(arguments: [
        ("server http://n{1...4}/d{1...2}", "", "n1", 4, ["/d1", "/d2"]),
        ("server http://n{08...10}:9000/d", "", "n09", 3, ["/d"]),
        ("server http://a.svc/a http://host.svc/b http://c.svc/c", "", "host.svc", 3, ["/b"]),
        ("server --address :2 http://n1:1/a http://n1:2/b", "", "n1-2", 2, ["/b"]),
        ("server http://m{1...4}/a http://n{1...4}/b", "", "n1", 8, ["/b"]),
        ("server http://m{1...4}/d", "ADVERTISE_ADDRESS=m3", "m3", 4, ["/d"]),
        ("server", "MINIO_VOLUMES=http://n{1...4}/d", "n1", 4, ["/d"]),
        ("server http://n1/d{1...2}", "", "host", 0, ["/d1", "/d2"]),
        (
            "start", "MINIO_DISTRIBUTED_MODE_ENABLED=yes MINIO_DISTRIBUTED_NODES=n1,n2,n3", "n1", 3,
            ["/bitnami/minio/data"]
        ),
    ]) func `server URLs give the name, the seeds and the drives`(
        command: String, variables: String, name: String, servers: Int, drives: [String]
    ) throws {
        let node = try load(command, variables).configuration
        #expect(node.nodeName == name && node.minio.drives == drives)
        #expect(node.seeds.count == servers && node.minio.serverCount == servers)
        #expect(node.isStandalone == (servers == 0) && node.erasureCoding == nil)
    }

    @Test(arguments: [
        ("/d", "", "off"), ("/d{1...2}", "", "off"), ("/d{1...3}", "", "2+1"),
        ("/d{1...4}", "", "2+2"), ("/d{1...6}", "", "4+2"), ("/d{1...32}", "", "12+4"),
        ("http://n{1...4}/d", "", "2+2"), ("http://n{1...4}/d{1...2}", "", "4+4"),
        ("http://n{1...3}/d{1...8}", "", "8+4"), ("/d{1...4}", "ERASURE_CODING=off", "off"),
        ("/d{1...4}", "MINIO_STORAGE_CLASS_STANDARD=EC:1", "3+1"),
        ("/d{1...8}", "MINIO_STORAGE_CLASS_STANDARD=EC:3", "4+4"),
        ("http://n{1...4}/d{1...2}", "MINIO_STORAGE_CLASS_STANDARD=EC:2", "6+2"),
        ("/d{1...16}", "MINIO_ERASURE_SET_DRIVE_COUNT=4", "2+2"),
    ]) func `MinIO's defaults choose a profile`(
        drives: String, variables: String, profile: String
    ) throws {
        let node = try load("server \(drives)", "DEFAULTS_PROFILE=minio \(variables)").configuration
        #expect("\(node.erasureCoding ?? .off)" == profile)
        #expect(node.dataPath.hasSuffix("/.dstorage") && node.settings[.http.corsOrigins] == ["*"])
    }

    @Test func `a mounted volume takes precedence over the image's anonymous volume`() throws {
        for (volumes, drive) in [(["/data"], "/data"), (["/data", "/export"], "/export")] {
            let loaded = try load(
                nil, "DEFAULTS_PROFILE=minio", volumes: volumes, isDataAnonymous: true)
            #expect(loaded.configuration.minio.drives == [drive])
            #expect("\(loaded.warnings)".contains("anonymous volume") == (drive == "/data"))
        }
    }

    @Test func `only a directory without any part of a certificate means HTTP`() throws {
        let directory = try TemporaryDirectory()
        defer { withExtendedLifetime(directory) {} }
        let command = "server /data -S \(directory.path)"
        #expect(try "\(load(command).warnings)".contains("unencrypted HTTP"))
        #expect(refusal { try load(command, "TLS_REQUIRED=true") }.contains("public.crt"))
        _ = try directory.file("private.key", "")
        #expect(refusal { try load(command) }.contains("public.crt"))
    }

    @Test func `ENCRYPTION_KEY comes before the static key`() throws {
        let bytes = [UInt8](0..<32)
        let variables =
            "MINIO_KMS_AUTO_ENCRYPTION=on MINIO_KMS_SECRET_KEY=a:\(Data(bytes).base64EncodedString())"
        let alone = try load("server /data", variables)
        #expect(alone.configuration.encryptionKeys == [Redacted(bytes)] && alone.warnings.isEmpty)
        let own = "ff112233445566778899aabbccddeeff0123456789abcdeffedcba9876543210"
        let both = try load("server /data", "\(variables) ENCRYPTION_KEY=\(own)")
        #expect(both.configuration.encryptionKeys.map(\.value[0]) == [0xFF, 0])
        #expect("\(both.warnings)".contains("in place of MINIO_KMS_SECRET_KEY"))
        let shared = try load("server /data", "DEFAULTS_PROFILE=minio ENCRYPTION_KEY=\(own)")
        #expect("\(shared.warnings)".contains("an application's env_file"))
    }

    @Test func `a node in a hidden directory is never overlooked`() throws {
        let directory = try TemporaryDirectory()
        defer { withExtendedLifetime(directory) {} }
        for name in ["d1/.dstorage", "d2", "d3/gateway"] {
            try FileManager.default.createDirectory(
                atPath: "\(directory.path)/\(name)", withIntermediateDirectories: true)
        }
        try #require(chmod(directory.path + "/d2", 0) == 0)
        defer { chmod(directory.path + "/d2", 0o700) }
        let command = "server \(directory.path)/d{1...3}"
        #expect(try load(command).configuration.dataPath == directory.path + "/d1/.dstorage")
        _ = try directory.file("d3/gateway/node.json", "{}")
        #expect(refusal { try load(command) }.contains("holds two nodes"))
    }

    @Test func `service link variables are ignored`() throws {
        let links =
            "MINIO_PORT=tcp://127.0.0.1:1 MINIO_SERVICE_HOST=127.0.0.1 MINIO_KMS_SERVICE_PORT=1 "
            + "MINIO_KMS_PORT_1_TCP_PROTO=tcp"
        #expect(try load(nil, links).warnings.isEmpty)
    }

    @Test func `a single-role node neither reads nor refuses MinIO's variables`() throws {
        let key = "00112233445566778899aabbccddeeff0123456789abcdeffedcba9876543210"
        let loaded = try load(
            nil,
            "NODE_TYPE=gateway SEED_NODES=a CLUSTER_SECRET=\(key) ENCRYPTION_KEY=\(key) "
                + "MINIO_KMS_SECRET_KEY=a MINIO_REGION=b", volumes: ["/data"]
        )
        let node = loaded.configuration
        #expect(loaded.warnings.contains { "\($0)".contains("only a node with NODE_TYPE=all") })
        #expect(
            node.rootKey == nil && node.settings[.s3.region] == nil
                && node.dataPath == "/var/lib/dstorage")
    }

    @Test func `old names, files and equivalents are read`() throws {
        let directory = try TemporaryDirectory()
        defer { withExtendedLifetime(directory) {} }
        let node = try load(
            "server /data --console-address :9001",
            "MINIO_ROOT_USER= MINIO_ROOT_PASSWORD= MINIO_ACCESS_KEY=old MINIO_BROWSER=off "
                + "MINIO_SECRET_KEY_FILE=\(directory.file("key", "from a file\n")) "
                + "MINIO_REGION_NAME=eu-1 MINIO_DOMAIN=s3.test"
        ).configuration
        #expect(node.rootKey == .init(accessKey: "old", secretKey: Redacted("from a file")))
        #expect(node.settings[.s3.region] == "eu-1" && node.settings[.s3.domain] == "s3.test")
        #expect(!node.settings[.http.console] && node.http.consoleAddress == nil)
    }

    @Test(arguments: [
        ("/data", "/data"), ("/bitnami", "/bitnami/minio/data"),
        ("/var/lib/dstorage", "/var/lib/dstorage"),
    ]) func `without a command the data goes to the volume`(volume: String, path: String) throws {
        #expect(try load(nil, volumes: [volume]).configuration.dataPath == path)
    }

    @Test func `a volume is never guessed or bypassed`() {
        #expect(refusal { try load(nil, volumes: ["/data", "/bitnami"]) }.contains("are volumes"))
        #expect(refusal { try load(volumes: ["/bitnami"]) }.contains("outside the volume"))
    }

    @Test func `empty directories join the default buckets`() throws {
        let directory = try TemporaryDirectory()
        defer { withExtendedLifetime(directory) {} }
        for name in ["one", "nested/prefix", "storage", "lost+found", ".hidden", "full"] {
            try FileManager.default.createDirectory(
                atPath: "\(directory.path)/\(name)", withIntermediateDirectories: true)
        }
        _ = try directory.file("full/file", "")
        let loaded = try load(
            "server \(directory.path)", "DEFAULT_BUCKETS=own MINIO_DEFAULT_BUCKETS=one:none;own")
        let buckets = loaded.values.first { $0.setting == .s3.defaultBuckets }
        #expect(buckets?.text == "own,one:none,nested,storage")
    }
}
