import Foundation
import Testing

/// SwiftPM refuses cycles, but lets a module import any other that happens to be built already.
@Suite struct ModuleOrderTests {
    /// For each module, the modules of this package that it imports.
    private let imports: [String: Set<String>]

    init() throws {
        let modules = try SourceTree.modules()
        imports = try modules.reduce(into: [:]) { imports, module in
            let lines = try SourceTree.files(in: "Sources/\(module)").flatMap(SourceTree.lines)
            let names = lines.map(\.text)
                .filter { $0.hasPrefix("import ") || $0.hasPrefix("@_exported import ") }
                .compactMap { $0.split(separator: " ").last.map(String.init) }
            imports[module] = Set(names).intersection(modules)
        }
    }

    @Test func `imports follow the order of the architecture page`() throws {
        let order = try SourceTree.lines(of: "docs/internals/architecture.md")
            .filter { $0.text.hasPrefix("|") }
            .flatMap { $0.text.matches(of: /\[(\w+)\]/).map { String($0.1) } }
        #expect(order.sorted() == imports.keys.sorted())
        for (index, module) in order.enumerated() {
            let upward = imports[module, default: []].intersection(order[..<index])
            #expect(upward.isEmpty, "\(module) imports \(upward.sorted())")
        }
    }

    @Test func `only a gateway's modules need the server side of S3`() {
        for module in ["Coordinator", "StorageNode", "Cloud", "Backup", "S3Client"] {
            var reached: Set = [module]
            for _ in imports { reached.formUnion(reached.flatMap { imports[$0, default: []] }) }
            #expect(reached.contains("Core") && !reached.contains("S3"), "\(module)")
        }
    }
}
