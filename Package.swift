// swift-tools-version: 6.2
import PackageDescription

// MARK: Modules

/// The groups of Sources, from the bottom up. A module may use its own group and lower ones. It
/// lists every import, because SwiftPM rebuilds a target only when a direct dependency changes.
let groups: KeyValuePairs<String, [Target]> = [
    "Base": [
        .target(name: "CCore", dependencies: ["CLibCrypto", "Crypto"]),
        .systemLibrary(
            name: "CLibCrypto", pkgConfig: "libcrypto", providers: [.apt(["libssl-dev"])]),
        .target(
            name: "CSQLite", dependencies: ["CCore"], linkerSettings: [.linkedLibrary("sqlite3")]),
        .target(name: "CTasks", dependencies: ["CCore"]),
        .systemLibrary(name: "CZlib", providers: [.apt(["zlib1g-dev"])]),
        module("Core", .optimized, uses: "CCore", "CLibCrypto"),
        module("NodeSettings", uses: "Core", "Logging"),
        module("SQLite", .optimized, uses: "CSQLite", "Core"),
    ],
    "Protocols": [
        module("AdminAPI", uses: "Core", "S3"),
        module("MessageTypes", .optimized, uses: "SwiftProtobuf"),
        module(
            "Messages", .optimized, excluding: ["Protos"], uses: "Core", "MessageTypes",
            "SystemMessageTypes",
            "SwiftProtobuf"),
        module("S3", .optimized, uses: "Core", "S3Base"),
        module("S3Base", .optimized, uses: "Core"),
        module("S3Lifecycle", .optimized, uses: "Core", "S3Base"),
        module("SystemMessageTypes", uses: "MessageTypes", "SwiftProtobuf"),
        module(
            "Wire", .optimized, uses: "Core", "Messages", "Crypto", "DequeModule", "Logging",
            "NIOCore",
            "NIOPosix", "NIOSSL", "NIOTLS", "SwiftASN1", "SwiftProtobuf", "X509"),
    ],
    "External": [
        .systemLibrary(name: "CAres", providers: [.apt(["libc-ares-dev"])]),
        module("Cloud", uses: "Core", "HTTPTransport", "S3Base"),
        module(
            "Discovery", uses: "CAres", "Cloud", "Core", "HTTPTransport", "Logging",
            "NIOCore"),
        module(
            "HTTPTransport", uses: "Core", "S3Base", "AsyncHTTPClient", "NIOCore",
            "NIOHTTP1", "NIOPosix", "NIOSSL", "NIOTLS", "X509"),
        module(
            "S3Client", .optimized, uses: "Cloud", "Core", "HTTPTransport", "S3Base",
            "AsyncHTTPClient",
            "NIOCore", "NIOHTTP1", "NIOSSL"),
        module("Vault", uses: "Core", "HTTPTransport", "Logging"),
    ],
    "Cluster": [
        module(
            "ClusterView", .optimized, uses: "Core", "Messages", "Placement", "Wire", "Logging",
            "NIOCore",
            "SwiftProtobuf"),
        module("Placement", .optimized, uses: "Core"),
    ],
    "Storage": [
        .systemLibrary(name: "CISAL", pkgConfig: "libisal", providers: [.apt(["libisal-dev"])]),
        module("ChunkStore", .optimized, uses: "CCore", "CSQLite", "Core", "SQLite"),
        module("ErasureCoding", .optimized, uses: "CISAL", "Core", "NIOCore"),
        module(
            "StorageNode", .optimized, uses: "ChunkStore", "ClusterView", "Core", "ErasureCoding",
            "Messages",
            "NodeSettings", "Placement", "SQLite", "Wire", "Logging", "NIOCore", "ServiceLifecycle"),
    ],
    "Metadata": [
        module(
            "Catalogue", .optimized, uses: "CSQLite", "Core", "Messages", "SQLite", "SwiftProtobuf"),
        module(
            "Coordinator", uses: "Catalogue", "ClusterView", "Core", "Messages", "NodeSettings",
            "Placement", "Raft", "RaftGroups", "RaftLog", "S3Base", "S3Lifecycle", "SQLite", "Wire",
            "Logging",
            "NIOCore", "ServiceLifecycle", "SwiftProtobuf"),
        module("Raft", .optimized, uses: "Core", "DequeModule"),
        module(
            "RaftGroups", .optimized, uses: "Catalogue", "ClusterView", "Core", "Messages", "Raft",
            "RaftLog", "SQLite", "Wire", "Logging", "NIOCore", "SwiftProtobuf"),
        module("RaftLog", .optimized, uses: "Core", "Raft"),
    ],
    "Objects": [
        module(
            "ClusterClient", .optimized, uses: "ClusterView", "Core", "Messages", "ObjectStore",
            "Placement",
            "S3", "Vault", "Wire", "Logging", "NIOCore", "SwiftProtobuf"),
        module(
            "ObjectStore", .optimized, uses: "Core", "ErasureCoding", "Messages", "Placement", "S3",
            "NIOCore"),
    ],
    "Identity": [
        module(
            "Access", .optimized, uses: "ClusterClient", "ClusterView", "Core", "IAM", "Messages",
            "ObjectStore", "S3", "S3Lifecycle", "Logging"),
        module("IAM", .optimized, uses: "Core", "Messages", "S3"),
        module("IAMAPI", uses: "Core", "IAM", "Messages", "S3"),
        module("OIDC", uses: "Core", "HTTPTransport", "S3Base", "JWTKit", "Logging"),
    ],
    "Features": [
        module(
            "Backup/Backup", uses: "Cloud", "Core", "HTTPTransport", "S3Base", "S3Client", "NIOCore"
        ),
        module(
            "Backup/BackupJobs", uses: "Access", "AdminAPI", "Backup",
            "ClusterClient", "ClusterView", "Core", "Delivery", "Jobs", "Messages", "ObjectStore",
            "S3", "Wire", "Logging", "NIOCore"),
        module(
            "Backup/BackupRestore", uses: "Access", "AdminAPI", "Backup",
            "BackupJobs", "Catalogue", "ClusterView", "Core", "Messages", "MigrationJobs",
            "ObjectStore", "S3", "NIOCore"),
        module(
            "Delivery/Delivery", uses: "ClusterClient", "ClusterView", "Core", "Jobs", "Messages",
            "ObjectStore", "DequeModule", "Logging"),
        module(
            "Delivery/DeliveryJobs", uses: "Access", "ClusterClient", "ClusterView",
            "Core", "Delivery", "EventSinks", "Jobs", "Messages", "Notifications", "Replication",
            "S3"),
        module(
            "Jobs", uses: "Access", "ClusterClient", "ClusterView", "Core",
            "Messages", "ObjectStore", "Wire", "Logging"),
        module(
            "Maintenance", uses: "AdminAPI", "ClusterClient", "ClusterView", "Core",
            "Jobs", "Messages", "ObjectStore", "Placement", "S3", "Logging", "NIOCore"),
        module(
            "Migration/Migration", uses: "Access", "AdminAPI", "Core", "HTTPTransport", "Messages",
            "MinIO", "ObjectStore", "Placement", "S3", "S3Client", "S3Lifecycle", "SourceListing",
            "NIOCore",
            "NIOSSL"),
        module(
            "Migration/MigrationJobs", uses: "Access", "AdminAPI", "ClusterClient",
            "ClusterView", "Core", "Jobs", "Messages", "Migration", "MinIO", "MinIOVolume",
            "Notifications", "ObjectStore", "S3", "Logging"),
        module(
            "Migration/MinIO", uses: "AdminAPI", "CZlib", "Core", "IAM", "Messages",
            "S3", "Crypto"),
        module(
            "Migration/MinIOVolume", .optimized, uses: "Access", "Core", "ErasureCoding",
            "Messages",
            "Migration", "MinIO", "ObjectStore", "S3", "NIOCore"),
        module(
            "Migration/SourceListing", .optimized, uses: "Core", "Messages", "ObjectStore", "S3",
            "NIOCore"),
        .target(name: "Notifications/CKafka"),
        module(
            "Notifications/EventSinks", uses: "CKafka", "Core", "Delivery", "HTTPTransport",
            "Messages", "S3Base", "AsyncHTTPClient", "Crypto", "NIOCore", "NIOHTTP1", "NIOPosix",
            "NIOSSL"),
        module(
            "Notifications/Notifications", uses: "Core", "Delivery", "EventSinks", "Messages",
            "ObjectStore", "S3"),
        module(
            "Provisioning", uses: "AdminAPI", "Core", "IAM", "Messages", "S3",
            "S3Lifecycle"),
        module(
            "Replication", uses: "Access", "AdminAPI", "Core", "Delivery", "HTTPTransport",
            "Messages", "ObjectStore", "S3", "S3Client", "AsyncHTTPClient", "NIOCore", "NIOHTTP1",
            "NIOSSL"),
    ],
    "Server": [
        .target(
            name: "CConsole", exclude: ["Assets", "biome.json", "tsconfig.json", "types"],
            linkerSettings: [.linkedLibrary("z")]),
        module(
            "AdminServer", uses: "Access", "AdminAPI", "Audit", "Backup",
            "BackupJobs", "ClusterClient", "ClusterView", "Core", "Delivery", "DeliveryJobs",
            "EventSinks", "HTTPServer", "IAM", "IAMAPI", "Jobs", "Maintenance", "Messages",
            "Migration", "MigrationJobs", "MinIO", "ObjectStore", "Placement", "Provisioning",
            "Replication", "RequestTrace", "S3", "Vault", "Wire", "HTTPTypes", "Logging", "NIOCore",
            "SwiftProtobuf"),
        module(
            "Audit", .optimized, uses: "Access", "AdminAPI", "Core", "HTTPServer", "IAM",
            "Messages", "S3",
            "Logging", "NIOCore"),
        module(
            "Gateway", .optimized, uses: "Access", "AdminAPI", "AdminServer", "Audit", "BackupJobs",
            "CConsole",
            "ClusterClient", "ClusterView", "Core", "Delivery", "DeliveryJobs", "HTTPServer",
            "HTTPTransport", "IAM", "IAMAPI", "Jobs", "Messages", "Migration", "MigrationJobs",
            "MinIO", "NodeSettings", "Notifications", "OIDC", "ObjectStore", "Placement",
            "Provisioning", "Replication", "RequestTrace", "S3", "S3Lifecycle", "Vault", "Wire",
            "HTTPTypes", "Logging", "Metrics", "NIOCore", "NIOHTTP1", "ServiceLifecycle"),
        module(
            "HTTPServer", .optimized, uses: "Access", "Core", "NodeSettings", "ObjectStore", "S3",
            "Wire",
            "DequeModule", "HTTPTypes", "Logging", "Metrics", "NIOCore", "NIOHTTP1"),
        module(
            "RequestTrace", uses: "Access", "AdminAPI", "Audit", "ClusterView", "Core",
            "HTTPServer", "Messages", "S3", "Wire", "HTTPTypes", "NIOCore"),
    ],
    "Simulation": [
        module(
            "Simulation", .simulator, uses: "CCore", "CSQLite", "CTasks", "Catalogue",
            "ChunkStore", "ClusterClient", "ClusterView", "Coordinator", "Core", "Delivery",
            "Messages", "Migration", "NodeSettings", "ObjectStore", "Placement", "Raft", "RaftLog",
            "SQLite", "StorageNode", "Wire", "DequeModule", "Logging", "NIOCore",
            "ServiceLifecycle", "SwiftProtobuf")
    ],
    "Program": [
        .target(name: "CAllocator"),
        .target(name: "CBuild", cSettings: Build.commit),
        module(
            "Benchmark", .optimized, uses: "Core", "HTTPTransport", "S3Base", "Wire", "Histogram",
            "NIOCore",
            "NIOPosix", "NIOSSL"),
        module(
            "CLI", uses: "AdminAPI", "AdminServer", "Backup", "BackupJobs",
            "BackupRestore", "Benchmark", "Catalogue", "ChunkStore", "Cloud",
            "ClusterView", "Coordinator", "Core", "Discovery", "EventSinks", "HTTPTransport", "IAM",
            "Messages", "MinIO", "NodeAssembly", "NodeConfiguration", "NodeSettings", "ObjectStore",
            "Provisioning", "Replication", "S3", "S3Base", "S3Client", "Telemetry",
            "Vault", "Wire", "ArgumentParser", "AsyncHTTPClient", "Logging", "NIOCore", "NIOHTTP1",
            "NIOPosix", "NIOSSL", "UnixSignals"),
        module(
            "NodeAssembly", uses: "AdminAPI", "AdminServer", "Audit", "Backup",
            "BackupJobs", "CAllocator", "CLibCrypto", "CSQLite", "Catalogue", "ChunkStore", "Cloud",
            "ClusterView", "Coordinator", "Core", "Delivery", "DeliveryJobs", "Discovery",
            "Gateway", "HTTPServer", "Messages", "MigrationJobs", "MinIOVolume",
            "NodeConfiguration", "NodeSettings", "S3", "SQLite", "StorageNode", "Telemetry",
            "Vault", "Wire", "Logging", "NIOCore", "NIOPosix", "NIOSSL", "ServiceLifecycle",
            "UnixSignals"),
        module(
            "NodeConfiguration", uses: "AdminAPI", "Backup", "Cloud", "Core",
            "HTTPTransport", "NodeSettings", "Provisioning", "Vault", "Wire", "Yams"),
        module(
            "Telemetry", .optimized, uses: "Audit", "Core", "HTTPTransport", "NodeSettings",
            "S3Base",
            "AsyncHTTPClient", "CoreMetrics", "Logging", "NIOCore", "NIOSSL"),
        executable(
            "dstnode", uses: "CAllocator", "CBuild", "CLI", "CSQLite", "NodeAssembly", "Telemetry"),
        executable(
            "dstsim", uses: "CAllocator", "CBuild", "CLI", "CSQLite", "CTasks", "Core",
            "NodeAssembly", "Simulation", "Telemetry", "ArgumentParser"),
    ],
]

/// These must not depend on S3, the server side of the protocol, even indirectly.
let withoutS3 = ["Coordinator", "StorageNode", "Cloud", "Backup", "S3Client"]

// MARK: Tests

/// The folders of Tests/Unit.
let unitTests: [Target] = [
    .target(name: "CTestDefaults"),
    module(
        "ObjectStoreModel", uses: "Core", "Messages", "Migration", "ObjectStore",
        "NIOCore"),
    tests("AdminAPI", uses: "AdminAPI", "Core", "IAM", "S3"),
    tests(
        "Backup", uses: "AdminAPI", "Backup", "BackupJobs", "Core", "HTTPTransport", "Jobs",
        "S3Client", "NIOCore"),
    tests(
        "Catalogue", uses: "Catalogue", "Core", "IAM", "Messages", "SQLite", "Simulation",
        "SwiftProtobuf"),
    tests("ChunkStore", uses: "ChunkStore", "Core", "SQLite", "Simulation"),
    tests("Cloud", uses: "Cloud", "Core", "HTTPTransport"),
    tests(
        "ClusterView", uses: "ClusterView", "Core", "Messages", "Wire", "Logging", "NIOCore",
        "NIOPosix"),
    tests(
        "Coordinator", uses: "Catalogue", "ClusterView", "Coordinator", "Core", "Messages",
        "Placement", "Raft", "RaftLog", "S3Lifecycle", "Wire", "Logging", "NIOCore", "NIOPosix"),
    tests("Core", uses: "Core"),
    tests("Delivery", uses: "Core", "Delivery", "Messages"),
    tests("Discovery", uses: "Cloud", "Core", "Discovery", "Logging", "NIOCore", "NIOPosix"),
    tests("ErasureCoding", uses: "Core", "ErasureCoding", "NIOCore"),
    tests("EventSinks", uses: "Delivery", "EventSinks", "Messages"),
    tests(
        "Gateway", uses: "Access", "AdminAPI", "AdminServer", "Audit", "Backup", "BackupJobs",
        "ClusterClient", "ClusterView", "Core", "Gateway", "HTTPServer", "Messages", "NodeSettings",
        "ObjectStore", "ObjectStoreModel", "Placement", "RequestTrace", "S3", "Wire", "HTTPTypes",
        "Logging", "NIOCore", "NIOEmbedded", "NIOHTTP1", "NIOPosix"),
    tests("IAMAPI", uses: "Core", "IAM", "IAMAPI", "Messages", "S3"),
    tests(
        "Jobs", uses: "AdminAPI", "ClusterView", "Core", "Jobs", "Maintenance", "Messages",
        "Migration", "MigrationJobs", "ObjectStore"),
    tests(
        "Migration", uses: "AdminAPI", "Core", "HTTPTransport", "Messages", "Migration",
        "ObjectStore", "Placement", "S3", "S3Client", "S3Lifecycle"),
    tests("MinIO", uses: "AdminAPI", "Catalogue", "Core", "IAM", "Messages", "MinIO", "S3"),
    tests(
        "MinIOVolume", uses: "Core", "ErasureCoding", "Migration", "MinIOVolume", "ObjectStore",
        "NIOCore"),
    tests(
        "Node", uses: "AdminAPI", "Benchmark", "CLI", "ChunkStore", "Cloud", "ClusterView",
        "Coordinator", "Core", "Discovery", "NodeAssembly", "NodeConfiguration", "NodeSettings",
        "RaftLog", "S3", "Telemetry", "Wire", "ArgumentParser", "CoreMetrics", "Logging", "NIOCore",
        "NIOHTTP1", "NIOPosix"),
    tests(
        "NodeConfiguration", uses: "Backup", "Core", "NodeConfiguration", "NodeSettings", "Vault",
        "Logging"),
    tests("Notifications", uses: "EventSinks", "Messages", "Notifications", "S3"),
    tests("OIDC", uses: "Core", "HTTPTransport", "OIDC", "Crypto", "Logging"),
    tests(
        "ObjectStore", uses: "Catalogue", "Core", "Messages", "Migration", "ObjectStore",
        "ObjectStoreModel", "Placement", "S3", "NIOCore"),
    tests("Placement", uses: "Core", "Placement"),
    tests(
        "Provisioning", uses: "AdminAPI", "IAM", "Messages", "NodeConfiguration", "Provisioning",
        "S3", "S3Lifecycle"),
    tests("Raft", excluding: ["Scripts"], uses: "Core", "Raft"),
    tests("RaftLog", uses: "Core", "Raft", "RaftLog", "Simulation"),
    tests("Replication", uses: "Core", "Delivery", "Messages", "ObjectStore", "Replication", "S3"),
    tests("S3", uses: "Core", "S3", "S3Lifecycle"),
    tests(
        "S3Client", uses: "HTTPTransport", "S3Base", "S3Client", "NIOCore", "NIOHTTP1", "NIOPosix"),
    tests(
        "Simulation", uses: "CSQLite", "ChunkStore", "Core", "Messages", "SQLite", "Simulation",
        "Wire", "Logging", "NIOCore"),
    tests(
        "StorageNode", uses: "ChunkStore", "ClusterView", "Core", "ErasureCoding", "Messages",
        "StorageNode", "Wire", "Logging", "NIOCore", "NIOPosix"),
    tests("Tidy"),
    tests("Vault", uses: "Core", "HTTPTransport", "Vault"),
    tests(
        "Wire", uses: "Core", "Messages", "Wire", "Crypto", "Logging", "NIOCore", "NIOEmbedded",
        "NIOPosix", "NIOSSL", "NIOTLS", "X509"),
]

/// The imports of Tests/Fuzz.
let fuzzed: [Target.Dependency] = [
    "AdminAPI", "AdminServer", "Catalogue", "ChunkStore", "Cloud", "Coordinator", "Core",
    "Discovery", "EventSinks", "Gateway", "HTTPTransport", "IAM", "IAMAPI", "Messages", "Migration",
    "MigrationJobs", "MinIO", "MinIOVolume", "NodeConfiguration", "NodeSettings", "Notifications",
    "OIDC", "ObjectStore", "Provisioning", "Raft", "RaftLog", "Replication", "RequestTrace", "S3",
    "S3Client", "S3Lifecycle", "SQLite", "Vault", "Wire", "Logging", "NIOCore", "NIOEmbedded",
    "NIOTLS", "SwiftProtobuf",
]

// MARK: Libraries

let package = Package(
    name: "dstorage",
    platforms: [.macOS(.v15)],
    products: ["dstnode", "dstsim"].map { .executable(name: $0, targets: [$0]) },
    traits: [.trait(name: Build.mutations, description: "Deliberate bugs, to test the tests.")],
    // Exact versions, so that every build compiles the code that was tested.
    dependencies: [
        .package(url: "https://github.com/apple/swift-nio", exact: "2.101.2"),
        .package(url: "https://github.com/apple/swift-nio-ssl", exact: "2.37.6"),
        .package(url: "https://github.com/apple/swift-protobuf", exact: "1.39.0", traits: []),
        .package(url: "https://github.com/apple/swift-crypto", exact: "4.5.2"),
        .package(url: "https://github.com/apple/swift-certificates", exact: "1.21.1"),
        .package(url: "https://github.com/apple/swift-asn1", exact: "1.7.4"),
        .package(url: "https://github.com/apple/swift-log", exact: "1.16.2"),
        .package(url: "https://github.com/apple/swift-metrics", exact: "2.13.0"),
        .package(url: "https://github.com/apple/swift-collections", exact: "1.6.0"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", exact: "2.13.0"),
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
        .package(url: "https://github.com/apple/swift-nio-extras", exact: "1.35.2"),
        .package(url: "https://github.com/apple/swift-nio-http2.git", exact: "1.46.0"),
        .package(url: "https://github.com/apple/swift-nio-transport-services.git", exact: "1.28.0"),
        .package(url: "https://github.com/apple/swift-numerics", exact: "1.1.1"),
        .package(url: "https://github.com/apple/swift-service-context.git", exact: "1.5.1"),
        .package(url: "https://github.com/apple/swift-system", exact: "1.8.1"),
    ]
)

/// The products that modules may list, with at least one for each package.
let libraries: KeyValuePairs<String, [String]> = [
    "async-http-client": ["AsyncHTTPClient"],
    "hdrhistogram-swift": ["Histogram"],
    "jwt-kit": ["JWTKit"],
    "swift-algorithms": ["Algorithms"],
    "swift-argument-parser": ["ArgumentParser"],
    "swift-asn1": ["SwiftASN1"],
    "swift-async-algorithms": ["AsyncAlgorithms"],
    "swift-atomics": ["Atomics"],
    "swift-certificates": ["X509"],
    "swift-collections": ["DequeModule"],
    "swift-configuration": ["Configuration"],
    "swift-crypto": ["Crypto"],
    "swift-distributed-tracing": ["Tracing"],
    "swift-http-structured-headers": ["StructuredFieldValues"],
    "swift-http-types": ["HTTPTypes"],
    "swift-log": ["Logging"],
    "swift-metrics": ["CoreMetrics", "Metrics"],
    "swift-nio": ["NIOCore", "NIOEmbedded", "NIOHTTP1", "NIOPosix", "NIOTLS"],
    "swift-nio-extras": ["NIOSOCKS"],
    "swift-nio-http2": ["NIOHTTP2"],
    "swift-nio-ssl": ["NIOSSL"],
    "swift-nio-transport-services": ["NIOTransportServices"],
    "swift-numerics": ["RealModule"],
    "swift-protobuf": ["SwiftProtobuf"],
    "swift-service-context": ["ServiceContextModule"],
    "swift-service-lifecycle": ["ServiceLifecycle", "UnixSignals"],
    "swift-system": ["SystemPackage"],
    "Yams": ["Yams"],
]

// MARK: Compiler flags

enum Build {
    /// Set by scripts/fuzz, which needs instrumented modules.
    static let isFuzzed = Context.environment["DST_FUZZ"] != nil
    /// The trait that compiles in the deliberate bugs of `Mutation`, for `scripts/test mutations`.
    static let mutations = "DST_MUTATIONS"
    /// Only executables may use CBuild, which this changes with each commit.
    static let commit: [CSetting] =
        Context.environment["DST_COMMIT"].map { [.define("DST_COMMIT", to: $0)] } ?? []

    static let language: [SwiftSetting] = [
        .swiftLanguageMode(.v6), .enableUpcomingFeature("ExistentialAny"),
    ]
    static let modules: [SwiftSetting] =
        language + [
            // Tests link the modules of the release binary.
            .unsafeFlags(["-enable-testing"]),
            // Failed preconditions print their message, which the mutation tests look for.
            .unsafeFlags(["-assert-config", "Debug"], .when(traits: [mutations])),
        ]
        + (isFuzzed ? [.unsafeFlags(["-sanitize=fuzzer,address", "-assert-config", "Debug"])] : [])
    /// Tests run once, so optimizing them takes longer than it saves.
    static let tests: [SwiftSetting] = language + Optimization.unoptimized.settings
}

/// Optimizing takes two thirds of the compile time, so a module must ask for it.
enum Optimization {
    case unoptimized
    /// For modules on a request's path, and those that loop over bytes.
    case optimized
    /// Also without exclusivity checks, which take a twentieth of a run. Never for a node's code.
    case simulator

    var settings: [SwiftSetting] {
        let flags: [String] =
            switch self {
            // The second flag avoids a second compiler for the module file.
            case .unoptimized: ["-Onone", "-no-emit-module-separately-wmo"]
            case .optimized: []
            case .simulator: ["-enforce-exclusivity=unchecked"]
            }
        return flags.isEmpty ? [] : [.unsafeFlags(flags, .when(configuration: .release))]
    }
}

/// - Parameter name: `FEATURE/NAME` for a module in a feature's folder.
func module(
    _ name: String, _ optimization: Optimization = .unoptimized, excluding: [String] = [],
    uses: Target.Dependency...
) -> Target {
    .target(
        name: name, dependencies: uses, exclude: excluding,
        swiftSettings: Build.modules + (Build.isFuzzed ? [] : optimization.settings))
}

func tests(_ name: String, excluding: [String] = [], uses: Target.Dependency...) -> Target {
    .testTarget(
        name: name + "Tests", dependencies: uses + ["CTestDefaults"], exclude: excluding,
        swiftSettings: Build.tests)
}

func executable(_ name: String, uses: Target.Dependency...) -> Target {
    let isShipped = BuildSettingCondition.when(platforms: [.linux], configuration: .release)
    // Not `--static-swift-stdlib`, which compiles all dependencies in a way that tests cannot use.
    let standalone = ["-static-stdlib"]
    // A static link exports every symbol, for plug-ins. There are none, and the table takes 9 MB.
    let unexported = ["-Xlinker", "--no-export-dynamic"]
    // See Sources/Base/CCore/dispatch_open.c.
    let wrappedOpen = ["-Xlinker", "--wrap=open"]
    return .executableTarget(
        name: name, dependencies: uses,
        swiftSettings: Build.modules + [.unsafeFlags(standalone, isShipped)],
        linkerSettings: [.unsafeFlags(standalone + unexported + wrappedOpen, isShipped)])
}

/// libFuzzer's driver, or tests with fixed inputs: a source can belong to only one target.
let fuzzTargets: [Target] =
    Build.isFuzzed
    ? [
        .target(name: "CFuzzer", path: "Tests/Fuzz/CFuzzer"),
        .executableTarget(
            name: "dstfuzz", dependencies: ["CFuzzer"] + fuzzed, path: "Tests/Fuzz",
            exclude: ["README.md", "CFuzzer", "Tests"], swiftSettings: Build.modules,
            linkerSettings: [.unsafeFlags(["-sanitize=fuzzer,address", "-use-ld=lld"])]),
    ]
    : [
        .testTarget(
            name: "FuzzTests", dependencies: fuzzed + ["CTestDefaults"], path: "Tests/Fuzz",
            exclude: ["README.md", "CFuzzer", "Program"], swiftSettings: Build.tests)
    ]

// MARK: Assembly and checks

extension Target {
    var uses: [String] {
        dependencies.compactMap { if case .byNameItem(let name, _) = $0 { name } else { nil } }
    }
}

var modules: [String: Target] = [:]
for (group, members) in groups {
    for target in members {
        target.path = "Sources/" + (target.name == group ? group : "\(group)/\(target.name)")
        target.name = target.name.split(separator: "/").suffix(1).joined()
        modules[target.name] = target
    }
    let allowed = Set(modules.keys).union(libraries.flatMap(\.value))
    for target in members {
        let others = Set(target.uses).subtracting(allowed)
        precondition(others.isEmpty, "\(target.name) uses \(others): unknown, or above \(group)")
    }
    package.targets += members
}

for name in withoutS3 {
    var reached: Set = [name]
    for _ in modules { reached.formUnion(reached.flatMap { modules[$0]?.uses ?? [] }) }
    precondition(modules[name] != nil, "there is no module \(name)")
    precondition(!reached.contains("S3"), "\(name) must not depend on S3, even indirectly")
}

// docker/Dockerfile sets the first variable, as its build context has no Tests directory.
// scripts/check sets the second, to build one module's tests without the others.
if Context.environment["DST_WITHOUT_TESTS"] == nil {
    for target in unitTests { target.path = "Tests/Unit/" + target.name }
    package.targets += unitTests + fuzzTargets
}
if let checked = Context.environment["DST_CHECK"] {
    package.targets.removeAll { $0.type == .test && $0.name != checked + "Tests" }
}

let used = Set(modules.values.flatMap(\.uses))
let reexports = [
    "S3": ["S3Base"], "Messages": ["MessageTypes", "SystemMessageTypes"],
    "Coordinator": ["RaftGroups"], "Migration": ["SourceListing"],
]
for target in package.targets {
    let names = Set(target.uses + target.uses.flatMap { reexports[$0] ?? [] })
    target.dependencies = names.sorted().map { name in
        libraries.first { $0.value.contains(name) }.map { .product(name: name, package: $0.key) }
            ?? .target(name: name)
    }
}

// SwiftPM warns about a pinned package that no target names. The condition never holds.
for (name, products) in libraries where used.isDisjoint(with: products) {
    modules["dstnode"]?.dependencies.append(
        .product(name: products[0], package: name, condition: .when(platforms: [.wasi])))
}
