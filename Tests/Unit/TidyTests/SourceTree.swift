import Foundation
import Synchronization
import Testing

/// The repository as the tests see it: text files, line by line.
struct SourceTree {
    struct Line {
        let file: String
        let number: Int
        let text: String

        /// Without a `//` comment; good enough where no string holds two slashes after a space.
        let code: String

        init(file: String, number: Int, text: String) {
            (self.file, self.number, self.text) = (file, number, text)
            code = Self.withoutComment(text)
        }

        private static func withoutComment(_ text: String) -> String {
            guard text.has("//"), let comment = text.range(of: "//") else { return text }
            let isInString = text[..<comment.lowerBound].count { $0 == "\"" } % 2 == 1
            return isInString ? text : String(text[..<comment.lowerBound])
        }

        var place: String { "\(file):\(number)" }
    }

    static let root = URL.currentDirectory()

    /// Paths below `folder`, relative to the root, in order. Generated code is not ours.
    static func files(in folder: String, ending: String = ".swift") throws -> [String] {
        let base = root.appendingPathComponent(folder)
        let all = try FileManager.default.subpathsOfDirectory(atPath: base.path)
        return all.filter { $0.hasSuffix(ending) && !$0.contains("Generated/") }
            .sorted().map { "\(folder)/\($0)" }
    }

    /// Most tests read every file.
    private static let cache = Mutex<[String: [Line]]>([:])

    static func lines(of file: String) throws -> [Line] {
        if let lines = cache.withLock({ $0[file] }) { return lines }
        let lines = try read(file)
        cache.withLock { $0[file] = lines }
        return lines
    }

    private static func read(_ file: String) throws -> [Line] {
        let text = try String(contentsOf: root.appendingPathComponent(file), encoding: .utf8)
        return text.split(separator: "\n", omittingEmptySubsequences: false).enumerated().map {
            Line(file: file, number: $0.offset + 1, text: String($0.element))
        }
    }

    /// The folder of each Swift module, by name. A module is a folder X with a page X.docc/X.md.
    static func modules() throws -> [String: String] {
        try files(in: "Sources", ending: ".md").reduce(into: [:]) { modules, page in
            let folder = page.split(separator: "/").dropLast(2)
            guard let name = folder.last, page.hasSuffix("/\(name).docc/\(name).md") else { return }
            modules[String(name)] = folder.joined(separator: "/")
        }
    }

    static func folder(of module: String) throws -> String {
        try #require(modules()[module], "there is no module \(module)")
    }
}

extension String {
    /// Compares bytes, which is many times faster than `contains`.
    func has(_ part: String) -> Bool { strstr(self, part) != nil }
}
