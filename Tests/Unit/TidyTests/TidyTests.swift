import Foundation
import Testing

/// The style guide, where a machine can check it.
@Suite struct TidyTests {
    static let pureModules = ["Core", "Raft", "Placement", "S3", "S3Base", "S3Lifecycle"]
    static let impureImports = [
        "NIO", "AsyncHTTPClient", "SQLite", "Logging", "Metrics", "ServiceLifecycle",
        "FoundationNetworking",
    ]
    static let lineLengthMax = 100
    static let fileLinesMax = 500
    static let functionLinesMax = 70
    /// Code that only assembles components, or that is one exhaustive `switch`, reads best in one
    /// piece. Splitting it takes helpers with many arguments, or a `default` that hides an
    /// omission.
    static let exemptFromFunctionLimit = [
        "Sources/Program/NodeAssembly/", "Sources/Server/Gateway/Gateway.swift",
        "Sources/Server/AdminServer/AdminContext.swift",
        "Sources/Metadata/Coordinator/Coordinator.swift",
        "Sources/Storage/StorageNode/StorageNode.swift",
        "Sources/Program/NodeConfiguration/NodeConfiguration+Load.swift",
        "Sources/Server/Gateway/S3/S3Handler+Dispatch.swift",
        "Sources/Simulation/Cluster/SimulatedProcess+Roles.swift",
        "Sources/Simulation/Scenarios/FaultPlanner.swift",
    ]

    /// Checks every line of Swift below the folders.
    private func check(
        _ folders: [String], _ complaint: Comment, _ isFine: (SourceTree.Line) -> Bool
    ) throws {
        for folder in folders {
            for file in try SourceTree.files(in: folder) {
                for line in try SourceTree.lines(of: file) where !isFine(line) {
                    Issue.record("\(complaint): \(line.place): \(line.text)")
                }
            }
        }
    }

    @Test(arguments: pureModules)
    func `pure modules stay pure`(module: String) throws {
        try check([SourceTree.folder(of: module)], "a banned import") { line in
            !Self.impureImports.contains { line.text.hasPrefix("import \($0)") }
        }
    }

    @Test func `lines fit the screen`() throws {
        try check(["Sources", "Tests"], "a long line") { line in
            // swift-format leaves long string literals and URLs alone; so do we.
            line.text.count <= Self.lineLengthMax || line.text.has("\"")
                || line.text.has("https://")
        }
    }

    @Test func `files hold one idea`() throws {
        for folder in ["Sources", "Tests"] {
            for file in try SourceTree.files(in: folder) {
                let count = try SourceTree.lines(of: file).count
                #expect(count <= Self.fileLinesMax + 1, "\(file) has \(count) lines")
            }
        }
    }

    @Test func `functions fit a page`() throws {
        for file in try SourceTree.files(in: "Sources")
        where !Self.exemptFromFunctionLimit.contains(where: file.hasPrefix) {
            for function in FunctionLengths.longer(
                than: Self.functionLinesMax, in: try SourceTree.lines(of: file))
            {
                Issue.record("\(function.place): \(function.count) lines: \(function.text)")
            }
        }
    }

    @Test func `nothing is left for later`() throws {
        // Split, so that this file passes its own test.
        let words = ["FIX" + "ME", "TO" + "DO", "XX" + "X"]
        try check(["Sources", "Tests"], "left for later") { line in
            !words.contains { line.text.has($0) }
        }
    }

    @Test func `no stream grows without bound`() throws {
        for file in try SourceTree.files(in: "Sources") {
            let lines = try SourceTree.lines(of: file)
            for (index, line) in lines.enumerated() {
                let makes =
                    line.code.has("AsyncStream.makeStream")
                    || line.code.has("AsyncStream(") || line.code.has("AsyncStream<")
                    || line.code.has("AsyncThrowingStream(")
                    || line.code.has("AsyncThrowingStream.makeStream")
                let isType = line.code.has(": AsyncStream<") || line.code.has("-> Async")
                guard makes, !isType else { continue }
                let call = lines[index..<min(index + 5, lines.count)].map(\.code).joined()
                #expect(call.contains("bufferingPolicy"), "\(line.place): \(line.text)")
            }
        }
    }

    @Test func `pure cores are given their clock and randomness`() throws {
        let modules = ["Raft", "Placement", "S3", "S3Base", "S3Lifecycle", "Catalogue"]
        let words = [
            ".now", "Date()", "UUID()", "SystemRandomNumberGenerator", "SystemClocks",
            "ContinuousClock", "clock_gettime",
        ]
        try check(modules.map(SourceTree.folder), "own time") { line in
            let code = line.code
            if words.contains(where: { code.has($0) }) { return false }
            let draws =
                code.has(".random(in:") || code.has(".randomElement()")
                || code.has(".shuffled()") || code.has(".shuffle()")
            return !draws || code.has("using:")
        }
    }

    /// Addresses differ in each process, and so does the order of a set that hashes them. A seed
    /// would then not reproduce its simulation run.
    @Test func `simulated code does not depend on memory addresses`() throws {
        let unsimulated = [
            "Sources/Server/HTTPServer/", "Sources/Protocols/Wire/PortListener",
            "Sources/Program/NodeAssembly/",
            "Sources/Program/Telemetry/", "Sources/Program/Benchmark/",
        ]
        try check(["Sources"], "name it by an id or a number") { line in
            !line.code.has("ObjectIdentifier") || unsimulated.contains(where: line.place.contains)
        }
    }

    @Test func `bad input, media and peers never stop the process`() throws {
        try check(["Sources"], "stops the process") { line in
            !line.code.has("fatalError(") && !line.code.has("try!")
                && !line.code.has(" as! ")
        }
    }

    @Test func `options of TCP are set on TCP`() throws {
        // On the socket's own level TCP_NODELAY is SO_DEBUG, which root alone may set.
        try check(["Sources", "Tests"], "use .tcpOption") { line in
            !line.code.has("socketOption(." + "tcp_")
        }
    }

    @Test func `modules don't print`() throws {
        for (module, folder) in try SourceTree.modules() where module != "CLI" {
            try check([folder], "prints") { line in
                !line.code.trimmingCharacters(in: .whitespaces).hasPrefix("print(")
            }
        }
    }

    @Test func `every module has its page`() throws {
        let folders = try SourceTree.modules().values.map { $0 + "/" }
        let files = try FileManager.default.subpathsOfDirectory(atPath: "Sources")
        for file in files.map({ "Sources/" + $0 }) where file.hasSuffix(".swift") {
            #expect(folders.contains(where: file.hasPrefix), "\(file): X.docc/X.md is missing")
        }
    }

    @Test func `files are named for what they hold`() throws {
        for folder in ["Sources", "Tests"] {
            for file in try SourceTree.files(in: folder) {
                let name = file.split(separator: "/").last.map(String.init) ?? ""
                #expect(!name.contains("Utils") && !name.contains("Helper"), "\(file)")
            }
        }
    }

    /// With -O, Swift 6.3 loses the tuple's first element if a `catch` returns it too.
    @Test func `no result is awaited inside a tuple`() throws {
        for file in try SourceTree.files(in: "Sources") {
            for line in try SourceTree.lines(of: file) {
                #expect(
                    !line.code.has(", .success(try await"),
                    "\(line.place): await the value first, and then build the tuple")
            }
        }
    }

    @Test func `unchecked sendability names its lock`() throws {
        for file in try SourceTree.files(in: "Sources") {
            let lines = try SourceTree.lines(of: file)
            for (index, line) in lines.enumerated() where line.code.has("@unchecked Sendable") {
                let above = lines[max(0, index - 6)..<index].map(\.text)
                #expect(
                    above.contains { $0.contains("//") },
                    "\(line.place): say which lock or loop makes it safe")
            }
        }
    }
}
