// swift-tools-version: 6.2
import PackageDescription

/// Set by scripts/fuzz alone: instruments this package's modules, and adds the program that feeds
/// them, instead of the tests that do.
let isFuzzed = Context.environment["DST_FUZZ"] != nil

/// The trait that compiles in the deliberate bugs of ``Mutation``, for `scripts/test mutations`.
let mutations = "DST_MUTATIONS"

/// Tests link the modules of the release binary, so those are testable.
let instruments: [SwiftSetting] =
    [
        .unsafeFlags(["-enable-testing"]),
        // Failed preconditions print their message, which the mutation tests look for.
        .unsafeFlags(["-assert-config", "Debug"], .when(traits: [mutations])),
    ]
    + (isFuzzed ? [.unsafeFlags(["-sanitize=fuzzer,address", "-assert-config", "Debug"])] : [])

/// The program that users have brings Swift's libraries, so that it runs where there are none. Said
/// here and not by `--static-swift-stdlib`, which compiles all dependencies in a way that tests
/// can't use.
let standalone = ["-static-stdlib"]
let isStandalone = BuildSettingCondition.when(platforms: [.linux], configuration: .release)
/// A static link exports every symbol, for plug-ins. There are none, and the table takes 9 MB.
let unexported = ["-Xlinker", "--no-export-dynamic"]
/// See Sources/Base/CCore/dispatch_open.c.
let wrappedOpen = ["-Xlinker", "--wrap=open"]

/// For the ground that simulated nodes stand on, never for nodes: a twentieth of a world's time
/// goes into looking for overlapping accesses there. Debug builds look for them everywhere.
let uncheckedAccess = SwiftSetting.unsafeFlags(
    ["-enforce-exclusivity=unchecked"], .when(configuration: .release))

/// What is built, said by the scripts: a seed means the same only where the code is the same.
let commit: [CSetting] =
    Context.environment["DST_COMMIT"].map { [.define("DST_COMMIT", to: $0)] } ?? []

let language: [SwiftSetting] = [.swiftLanguageMode(.v6), .enableUpcomingFeature("ExistentialAny")]

let settings: [SwiftSetting] = language + instruments

/// Without optimization, the driver would start a second compiler for the module file.
let noOptimization = SwiftSetting.unsafeFlags(
    ["-Onone", "-no-emit-module-separately-wmo"], .when(configuration: .release))

/// These handle neither requests nor bytes in bulk, and compile in a third of the time this way.
let unoptimized: Set<String> = [
    "AdminAPI", "AdminServer", "CLI", "Cloud", "Discovery", "IAMAPI", "Jobs", "MinIO",
    "NodeAssembly", "NodeConfiguration", "OIDC", "Provisioning", "SystemMessageTypes", "Vault",
]

/// Tests themselves run once: to optimize them takes longer than it saves.
let testSettings: [SwiftSetting] = language + [noOptimization]

func product(_ name: String, _ package: String) -> Target.Dependency {
    .product(name: name, package: package)
}

func module(_ name: String, _ dependencies: [Target.Dependency]) -> Target {
    .target(
        name: name, dependencies: dependencies,
        swiftSettings: settings + (unoptimized.contains(name) && !isFuzzed ? [noOptimization] : []))
}

func tests(_ name: String, _ dependencies: [Target.Dependency]) -> Target {
    .testTarget(
        name: name + "Tests", dependencies: dependencies + ["CTestDefaults"],
        exclude: name == "Raft"
            ? ["Scripts"]
            : name == "Cloud"
                ? [
                    "fakes", "cloud_cluster.py", "cloud_machines.py", "dns_server.py",
                    "test_departure.py", "test_dns.py", "test_formation.py",
                    "test_metadata_address.py",
                    "instance_group.py", "test_backup_targets.py", "test_instance_refresh.py",
                    "test_join_tokens.py", "test_regions.py",
                ] : [],
        swiftSettings: testSettings)
}

let nioCore = product("NIOCore", "swift-nio")
let nioPosix = product("NIOPosix", "swift-nio")
let nioEmbedded = product("NIOEmbedded", "swift-nio")
let nioSSL = product("NIOSSL", "swift-nio-ssl")
let nioTLS = product("NIOTLS", "swift-nio")
let nioHTTP1 = product("NIOHTTP1", "swift-nio")
let nioHTTPTypes = product("NIOHTTPTypes", "swift-nio-extras")
let protobuf = product("SwiftProtobuf", "swift-protobuf")
let crypto = product("Crypto", "swift-crypto")
let x509 = product("X509", "swift-certificates")
let asn1 = product("SwiftASN1", "swift-asn1")
let logging = product("Logging", "swift-log")
let metrics = product("Metrics", "swift-metrics")
let coreMetrics = product("CoreMetrics", "swift-metrics")
let collections = product("DequeModule", "swift-collections")
let lifecycle = product("ServiceLifecycle", "swift-service-lifecycle")
let unixSignals = product("UnixSignals", "swift-service-lifecycle")
let hummingbirdCore = product("HummingbirdCore", "hummingbird")
let httpTypes = product("HTTPTypes", "swift-http-types")
let asyncHTTPClient = product("AsyncHTTPClient", "async-http-client")
let argumentParser = product("ArgumentParser", "swift-argument-parser")
let configuration = product("Configuration", "swift-configuration")
let yams = product("Yams", "Yams")
let histogram = product("Histogram", "hdrhistogram-swift")
let jwtKit = product("JWTKit", "jwt-kit")

/// SwiftPM warns about a pinned package that no target names. The condition never holds.
let pinnedOnly: [Target.Dependency] = [
    ("Algorithms", "swift-algorithms"), ("AsyncAlgorithms", "swift-async-algorithms"),
    ("Atomics", "swift-atomics"), ("Tracing", "swift-distributed-tracing"),
    ("StructuredFieldValues", "swift-http-structured-headers"), ("NIOHTTP2", "swift-nio-http2"),
    ("NIOTransportServices", "swift-nio-transport-services"), ("RealModule", "swift-numerics"),
    ("ServiceContextModule", "swift-service-context"), ("SystemPackage", "swift-system"),
].map { .product(name: $0, package: $1, condition: .when(platforms: [.wasi])) }

let package = Package(
    name: "dstorage",
    platforms: [.macOS(.v15)],
    products: [.executable(name: "dstnode", targets: ["dstnode"])],
    traits: [.trait(name: mutations, description: "Deliberate bugs, to test the tests.")],
    // Exact versions, so that every build compiles the code that was tested.
    dependencies: [
        .package(url: "https://github.com/apple/swift-nio", exact: "2.101.2"),
        .package(url: "https://github.com/apple/swift-nio-ssl", exact: "2.37.6"),
        .package(url: "https://github.com/apple/swift-nio-extras", exact: "1.35.2"),
        .package(url: "https://github.com/apple/swift-protobuf", exact: "1.39.0", traits: []),
        .package(url: "https://github.com/apple/swift-crypto", exact: "4.5.2"),
        .package(url: "https://github.com/apple/swift-certificates", exact: "1.21.1"),
        .package(url: "https://github.com/apple/swift-asn1", exact: "1.7.4"),
        .package(url: "https://github.com/apple/swift-log", exact: "1.16.2"),
        .package(url: "https://github.com/apple/swift-metrics", exact: "2.13.0"),
        .package(url: "https://github.com/apple/swift-collections", exact: "1.6.0"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", exact: "2.13.0"),
        .package(
            url: "https://github.com/hummingbird-project/hummingbird", exact: "2.28.1", traits: []),
        .package(url: "https://github.com/apple/swift-http-types", exact: "1.8.0", traits: []),
        .package(url: "https://github.com/swift-server/async-http-client", exact: "1.37.0"),
        .package(url: "https://github.com/apple/swift-argument-parser", exact: "1.8.2"),
        .package(
            url: "https://github.com/apple/swift-configuration", exact: "1.4.0", traits: []),
        .package(url: "https://github.com/jpsim/Yams", exact: "6.2.2"),
        .package(url: "https://github.com/HdrHistogram/hdrhistogram-swift", exact: "0.2.0"),
        .package(url: "https://github.com/vapor/jwt-kit", exact: "5.7.1"),

        // Dependencies of the above, named only to pin them.
        .package(url: "https://github.com/apple/swift-algorithms.git", exact: "1.2.1"),
        .package(url: "https://github.com/apple/swift-async-algorithms.git", exact: "1.1.4"),
        .package(url: "https://github.com/apple/swift-atomics.git", exact: "1.3.0"),
        .package(url: "https://github.com/apple/swift-distributed-tracing.git", exact: "1.7.3"),
        .package(url: "https://github.com/apple/swift-http-structured-headers.git", exact: "1.7.0"),
        .package(url: "https://github.com/apple/swift-nio-http2.git", exact: "1.46.0"),
        .package(url: "https://github.com/apple/swift-nio-transport-services.git", exact: "1.28.0"),
        .package(url: "https://github.com/apple/swift-numerics", exact: "1.1.1"),
        .package(url: "https://github.com/apple/swift-service-context.git", exact: "1.5.1"),
        .package(url: "https://github.com/apple/swift-system", exact: "1.8.1"),
    ],
    targets: [
        // 0: the floor. Everything may use it; it uses libraries only.
        .target(name: "CAllocator"),
        .target(name: "CCore", dependencies: ["CLibCrypto", crypto]),
        .target(name: "CTasks", dependencies: ["CCore"]),
        // Of the program alone: it changes with each commit, and what needs it is built anew.
        .target(name: "CBuild", cSettings: commit),
        .target(
            name: "CConsole", exclude: ["Assets", "biome.json", "tsconfig.json", "types"],
            linkerSettings: [.linkedLibrary("z")]),
        .target(name: "CKafka"),
        .target(
            name: "CSQLite", dependencies: ["CCore"], linkerSettings: [.linkedLibrary("sqlite3")]),
        .systemLibrary(
            name: "CLibCrypto", pkgConfig: "libcrypto", providers: [.apt(["libssl-dev"])]),
        .systemLibrary(name: "CISAL", pkgConfig: "libisal", providers: [.apt(["libisal-dev"])]),
        .systemLibrary(name: "CZlib", providers: [.apt(["zlib1g-dev"])]),
        module("Core", ["CCore", "CLibCrypto"]),

        // 1: pure rules, and the doors to the network.
        module("MessageTypes", [protobuf]),
        module("SystemMessageTypes", ["MessageTypes", protobuf]),
        .target(
            name: "Messages",
            dependencies: ["Core", "MessageTypes", "SystemMessageTypes", protobuf],
            exclude: ["Protos"],
            swiftSettings: settings),
        module("AdminAPI", []),
        module("Raft", ["Core", collections]),
        module("Placement", ["Core"]),
        module("ErasureCoding", ["Core", "CISAL", nioCore]),
        module("S3Base", ["Core"]),
        module("S3Lifecycle", ["Core", "S3Base"]),
        module("S3", ["Core", "S3Base", crypto]),
        module("IAM", ["Core", "Messages", "S3"]),
        module("IAMAPI", ["Core", "Messages", "S3", "IAM"]),
        module("MinIO", ["Core", "CZlib", "Messages", "IAM", "S3", "AdminAPI"]),
        module("Provisioning", ["Core", "Messages", "IAM", "S3", "S3Lifecycle", "AdminAPI"]),
        module(
            "Wire",
            [
                "Core", "Messages", nioCore, nioPosix, nioSSL, nioTLS, protobuf, crypto, x509,
                asn1, logging, collections,
            ]),
        module("Cloud", ["Core", "S3Base", asyncHTTPClient, nioCore, nioPosix, nioSSL, nioHTTP1]),
        module(
            "S3Client", ["Core", "S3Base", "Cloud", asyncHTTPClient, nioCore, nioHTTP1, nioSSL]),
        module("Vault", ["Core", "Cloud", "S3Client", nioSSL, logging]),
        module(
            "OIDC",
            ["Core", "S3Base", "Cloud", "S3Client", asyncHTTPClient, nioSSL, logging, jwtKit]),
        module("Discovery", ["Core", "Cloud", nioCore, nioPosix, logging]),

        // 2: what is on disk.
        module("SQLite", ["CSQLite", "Core"]),
        module("RaftLog", ["Core", "Raft"]),
        module("ChunkStore", ["CCore", "Core", "SQLite"]),
        module("Backup", ["Core", "S3Base", "S3Client", "Cloud", nioCore]),
        module("Catalogue", ["Core", "Messages", "Placement", "SQLite"]),

        // 3: operations on objects, without HTTP and without sockets; and how a node follows the
        // catalogue.
        module(
            "ClusterView",
            ["Core", "Messages", "Placement", "Wire", nioCore, logging, protobuf]),
        module("ObjectStore", ["Core", "Messages", "Placement", "ErasureCoding", "S3", nioCore]),
        module(
            "Migration",
            [
                "Core", "Messages", "AdminAPI", "S3Base", "S3", "S3Lifecycle", "Cloud", "S3Client",
                "ObjectStore", "Access", "MinIO", "Placement", nioCore, nioSSL,
            ]),

        // 4: the parts of a gateway. Each may use those before it.
        module(
            "ClusterClient",
            [
                "Core", "Messages", "Placement", "S3", "Wire", "ClusterView", "ObjectStore",
                "Vault", nioCore, logging, protobuf,
            ]),
        module(
            "Access",
            [
                "Core", "Messages", "S3", "S3Lifecycle", "IAM", "ClusterView", "ObjectStore",
                "ClusterClient", logging,
            ]),
        module(
            "HTTPServer",
            [
                "Core", "S3", "Wire", "ObjectStore", "Access", hummingbirdCore, httpTypes, nioCore,
                nioHTTP1, nioHTTPTypes, logging, metrics,
            ]),
        module(
            "Audit",
            ["Core", "Messages", "IAM", "AdminAPI", "S3", "Access", "HTTPServer", nioCore, logging]),
        module(
            "Delivery",
            [
                "Core", "Messages", "ClusterView", "ObjectStore", "ClusterClient", collections,
                logging,
            ]),
        module(
            "EventSinks",
            [
                "CKafka", "Core", "Messages", "Delivery", "Cloud", "S3Base", "S3Client",
                asyncHTTPClient, crypto, nioCore, nioHTTP1, nioPosix, nioSSL,
            ]),
        module(
            "Replication",
            [
                "Core", "Messages", "S3", "Cloud", "S3Client", "ObjectStore", "Access", "Delivery",
                "AdminAPI", "HTTPServer", asyncHTTPClient, nioCore, nioHTTP1, nioSSL, protobuf,
            ]),
        module(
            "Notifications", ["Core", "Messages", "S3", "ObjectStore", "Delivery", "EventSinks"]),
        module(
            "Jobs",
            [
                "EventSinks", "Notifications", "Replication",
                "Core", "Messages", "AdminAPI", "Placement", "S3", "Wire", "Backup", "ClusterView",
                "ObjectStore", "ClusterClient", "Access", "Migration", "Delivery", nioCore, logging,
            ]),
        module(
            "AdminServer",
            [
                "Core", "Messages", "AdminAPI", "Placement", "S3", "Provisioning", "Wire", "Backup",
                "ClusterView", "ObjectStore", "ClusterClient", "Access", "HTTPServer", "Audit",
                "Migration", "Jobs", "IAM", "IAMAPI", "MinIO", "Vault", httpTypes, nioCore, logging,
                protobuf, "Delivery", "EventSinks", "Replication",
            ]),

        // 5: the roles.
        module(
            "Gateway",
            [
                "IAMAPI", "Migration", "Notifications", "Replication", "Delivery",
                "CConsole", "Core", "Messages", "AdminAPI", "Placement", "S3", "S3Lifecycle",
                "Provisioning", "Wire", "ClusterView", "ObjectStore", "ClusterClient", "Access",
                "HTTPServer", "Audit", "Jobs", "AdminServer", httpTypes, nioCore, nioHTTP1, logging,
                "Cloud", "OIDC", "IAM", "Vault", metrics, lifecycle,
            ]),
        module(
            "Coordinator",
            [
                "Core", "Messages", "Raft", "Placement", "ClusterView", "Wire", "Discovery",
                "RaftLog", "Catalogue", "SQLite", "S3Base", "S3Lifecycle", lifecycle, logging,
                metrics,
                nioCore, nioPosix,
            ]),
        module(
            "StorageNode",
            [
                "Core", "Messages", "Placement", "ErasureCoding", "ClusterView", "Wire",
                "ChunkStore", "SQLite", lifecycle,
                logging, metrics, nioCore, nioPosix,
            ]),
        .target(
            name: "Simulation",
            dependencies: [
                "CCore", "CTasks", "Core", "Messages", "Raft", "RaftLog", "Catalogue", "ChunkStore",
                "ClusterView", "Wire", "Coordinator", "StorageNode", "ObjectStore", "ClusterClient",
                "Placement", "Migration", "Delivery", collections, "SQLite", logging, lifecycle,
                nioCore, protobuf,
            ],
            swiftSettings: settings + (isFuzzed ? [] : [uncheckedAccess])),
        module(
            "NodeConfiguration",
            [
                "Core", "Backup", "Cloud", "Provisioning", "Vault", "Wire", configuration, yams,
                logging,
            ]),

        // 6: the program.
        module(
            "Telemetry",
            [
                "Audit", "Cloud", "Core", "NodeConfiguration", "S3Client", asyncHTTPClient,
                coreMetrics, logging, nioCore, nioSSL,
            ]),
        module(
            "Benchmark",
            ["Core", "S3Base", "S3Client", "Wire", histogram, nioCore, nioPosix, nioSSL]),
        module(
            "NodeAssembly",
            [
                "AdminAPI", "Audit", "Backup", "CAllocator", "Catalogue", "ChunkStore", "Cloud",
                "CLibCrypto", "ClusterView", "CSQLite",
                "Coordinator", "Core", "Delivery", "Discovery", "Gateway", "HTTPServer", "Jobs",
                "Messages", "NodeConfiguration", "S3", "SQLite", "StorageNode", "Telemetry",
                "Vault", "Wire", lifecycle, logging, nioCore, nioPosix, nioSSL, unixSignals,
            ]),
        module(
            "CLI",
            [
                "Access", "AdminAPI", "AdminServer", "Backup", "Benchmark", "CTasks", "Catalogue",
                "ChunkStore", "Cloud", "ClusterView", "Coordinator", "Core", "Discovery",
                "EventSinks", "IAM",
                "Jobs", "Messages", "MinIO", "NodeAssembly", "NodeConfiguration", "ObjectStore",
                "Provisioning", "Replication", "S3", "S3Client", "Simulation", "Telemetry", "Vault",
                "Wire", argumentParser, asyncHTTPClient, logging, nioCore, nioHTTP1, nioPosix,
                nioSSL, unixSignals,
            ]),
        .executableTarget(
            name: "dstnode",
            dependencies: ["CAllocator", "CBuild", "CLI", "CSQLite", "NodeAssembly", "Telemetry"]
                + pinnedOnly,
            swiftSettings: settings + [.unsafeFlags(standalone, isStandalone)],
            linkerSettings: [.unsafeFlags(standalone + unexported + wrappedOpen, isStandalone)]),

        .target(name: "CTestDefaults", path: "Tests/Unit/CTestDefaults"),
        tests("Core", ["Core"]),
        tests("Raft", ["Raft", "Simulation"]),
        tests("Placement", ["Placement"]),
        tests("ErasureCoding", ["ErasureCoding", "Core", nioCore]),
        tests("S3", ["S3", "S3Lifecycle", crypto]),
        tests(
            "Wire",
            ["Wire", "Core", "Messages", nioEmbedded, nioCore, nioPosix, nioSSL, nioTLS, logging]),
        tests("Cloud", ["Cloud", "Core", nioCore, nioPosix, nioHTTP1]),
        tests("S3Client", ["S3Client", "S3Base", "Cloud", nioCore, nioPosix, nioHTTP1]),
        tests("Replication", ["Replication", "Core", "Delivery", "Messages", "ObjectStore", "S3"]),
        tests("Notifications", ["Notifications", "EventSinks", "Messages", "S3"]),
        tests("OIDC", ["OIDC", "Cloud", "Core", crypto, logging]),
        tests("Vault", ["Vault", "Cloud", "Core", "S3Client"]),
        tests("EventSinks", ["EventSinks", "Delivery", "Messages"]),
        tests("Discovery", ["Discovery", "Cloud", "Core", nioCore, nioPosix, logging]),
        tests("RaftLog", ["RaftLog", "Simulation"]),
        tests("ChunkStore", ["ChunkStore", "Simulation", "SQLite"]),
        tests("Catalogue", ["Catalogue", "IAM", "Simulation"]),
        tests(
            "Jobs",
            ["Jobs", "AdminAPI", "ClusterView", "Core", "Messages", "Migration", "ObjectStore"]),
        tests(
            "Migration",
            [
                "Migration", "AdminAPI", "Cloud", "Core", "Messages", "ObjectStore", "Placement",
                "S3", "S3Client", "S3Lifecycle",
            ]),
        tests("Backup", ["Backup", "AdminAPI", "Jobs", "S3Client", "Cloud", "Core", nioCore]),
        tests("Delivery", ["Delivery", "Core", "Messages"]),
        tests("ClusterView", ["ClusterView"]),
        // What two test targets need: the catalogue as a dictionary.
        .target(
            name: "ObjectStoreModel", dependencies: ["Core", "Messages", "ObjectStore", nioCore],
            path: "Tests/Unit/ObjectStoreModel", swiftSettings: settings + [noOptimization]),
        tests("ObjectStore", ["ObjectStore", "ObjectStoreModel", "Catalogue", "Migration"]),
        tests(
            "Gateway",
            [
                "Gateway", "AdminAPI", "ClusterView", "ObjectStore", "ObjectStoreModel",
                "ClusterClient", "Access", "HTTPServer", "Audit", "Jobs", "AdminServer", "Backup",
                "Messages", "S3", "Wire", "Core", nioEmbedded,
            ]),
        tests(
            "Coordinator", ["Coordinator", "ClusterView", "S3Lifecycle", "Wire", nioPosix, logging]),
        tests(
            "StorageNode",
            [
                "StorageNode", "ChunkStore", "ClusterView", "Core", "Messages", "Wire",
                "ErasureCoding", "Placement", nioPosix, logging,
            ]),
        tests("Simulation", ["Simulation", "Core", "Messages", "Wire", "SQLite", nioCore]),
        tests(
            "NodeConfiguration", ["NodeConfiguration", "Backup", "Core", "Vault", "Wire", logging]),
        tests("MinIO", ["MinIO", "AdminAPI", "Catalogue", "Core", "IAM", "Messages", "S3"]),
        tests(
            "Provisioning",
            [
                "Provisioning", "Core", "Messages", "IAM", "NodeConfiguration", "AdminAPI", "S3",
                "S3Lifecycle",
            ]),
        tests("IAMAPI", ["IAMAPI", "IAM", "Core", "Messages", "S3"]),
        tests("Tidy", []),
        tests(
            "Node",
            [
                "Benchmark", "CLI", "NodeAssembly", "Telemetry",
                "NodeConfiguration", "Core", "ChunkStore", "Cloud", "ClusterView",
                "Coordinator", "Discovery", "Gateway", "RaftLog", "Wire", argumentParser, logging,
                coreMetrics,
            ]),
    ]
)

// What reads what others wrote: fed by libFuzzer, and among the tests with fixed inputs. One or the
// other, as a source belongs to one target.
let fuzzed: [Target.Dependency] = [
    "IAM", "IAMAPI", "MinIO", "Migration", "Replication", "Notifications", "EventSinks",
    "Provisioning", "S3Client", "Vault",
    "Core", "Messages", "Raft", "S3", "S3Lifecycle", "Wire", "Cloud", "Discovery", "RaftLog",
    "ChunkStore", "Catalogue", "Coordinator", "ObjectStore", "NodeConfiguration", "OIDC", nioCore,
    nioEmbedded, nioTLS, protobuf, logging,
]

if isFuzzed {
    // libFuzzer's entrance, for Swift to import.
    package.targets.append(.target(name: "CFuzzer", path: "Tests/Fuzz/CFuzzer"))
    package.targets.append(
        .executableTarget(
            name: "dstfuzz", dependencies: ["CFuzzer"] + fuzzed, path: "Tests/Fuzz",
            exclude: ["README.md", "CFuzzer", "Tests"],
            swiftSettings: settings,
            linkerSettings: [
                .unsafeFlags(["-sanitize=fuzzer,address", "-use-ld=lld"])
            ]))
} else {
    package.targets.append(
        .testTarget(
            name: "FuzzTests", dependencies: fuzzed + ["CTestDefaults"], path: "Tests/Fuzz",
            exclude: ["README.md", "CFuzzer", "Program"], swiftSettings: testSettings))
}

// Some modules are re-exported, but SwiftPM rebuilds a target only when a direct dependency
// changes.
for target in package.targets {
    let names = target.dependencies.compactMap { dependency -> String? in
        if case .byNameItem(let name, _) = dependency { name } else { nil }
    }
    if names.contains("S3"), !names.contains("S3Base") { target.dependencies.append("S3Base") }
    if names.contains("Messages") { target.dependencies += ["MessageTypes", "SystemMessageTypes"] }
}

// Set by scripts/check: one module's tests are built and linked without the others.
if let checked = Context.environment["DST_CHECK"] {
    package.targets.removeAll { $0.type == .test && $0.name != checked + "Tests" }
}

// Set by docker/Dockerfile, whose build context has no Tests directory.
if Context.environment["DST_WITHOUT_TESTS"] != nil {
    package.targets.removeAll { $0.type == .test || $0.path?.hasPrefix("Tests/") == true }
}
