import Core

/// Parses `DATA_PATHS`. Pure: what is mounted at the paths is checked when the node starts.
package enum PathList {
    package struct Defect: Error, Equatable {
        let text: String
        let advice: String
    }

    static let countMax = 64
    /// A path is stored in its node's record in the catalogue.
    static let pathBytesMax = 255

    /// - Returns: The paths with ranges expanded, and without redundant slashes and dots.
    package static func parse(_ text: String) throws(Defect) -> [String] {
        var paths: [String] = []
        for entry in text.split(separator: ",", omittingEmptySubsequences: false) {
            // This is what remains of `$A,$B` when one of them is not set.
            guard !entry.listItems.isEmpty else {
                throw Defect(text: "has an empty entry", advice: "name a disk, or remove the comma")
            }
            for pattern in entry.listItems {
                try expand(try normalized(pattern), into: &paths, countMax: countMax)
            }
        }
        for (index, path) in paths.enumerated() {
            if let first = paths.firstIndex(of: path), first < index {
                throw Defect(
                    text: "names \(path) twice, as entries \(first + 1) and \(index + 1)",
                    advice: "list each disk once")
            }
            if let outer = paths.first(where: { path.hasPrefix($0 + "/") }) {
                throw Defect(
                    text: "\(path) is inside \(outer)", advice: "mount the disks side by side")
            }
        }
        return paths
    }

    static func normalized(_ path: String) throws(Defect) -> String {
        let parts = path.split(separator: "/").filter { $0 != "." }
        guard path.hasPrefix("/"), !parts.isEmpty, !parts.contains(".."),
            !path.unicodeScalars.contains(where: \.isInvisible)
        else {
            throw Defect(
                text: "'\(path)' is not an absolute path of a directory",
                advice: "use paths without spaces or '..', such as /mnt/disk1,/mnt/disk2")
        }
        guard path.utf8.count <= pathBytesMax else {
            throw Defect(
                text: "has a path of \(path.utf8.count) bytes",
                advice: "use at most \(pathBytesMax)")
        }
        if path.contains(":/") || path.contains(";") || path.contains("*") {
            throw Defect(
                text: "'\(path)' is not a single path",
                advice: "separate paths by commas, or use a range such as /mnt/disk{1...4}")
        }
        return "/" + parts.joined(separator: "/")
    }

    /// `{1...4}` as in MinIO, or `{1..4}` as in a shell. `{01...12}` keeps its leading zeros.
    static func expand(
        _ pattern: String, into paths: inout [String], countMax: Int
    ) throws(Defect) {
        guard let open = pattern.firstIndex(where: { $0 == "{" || $0 == "}" }) else {
            guard paths.count < countMax else {
                throw Defect(
                    text: "names more than \(countMax) disks", advice: "use at most \(countMax)")
            }
            return paths.append(pattern)
        }
        let close = pattern.firstIndex(of: "}") ?? open
        let bounds = String(pattern[open..<close].dropFirst()).replacing("...", with: "..")
            .split(separator: "..", omittingEmptySubsequences: false)
        guard bounds.count == 2, let first = UInt32(bounds[0]), let last = UInt32(bounds[1]),
            first <= last
        else {
            throw Defect(
                text: "'\(pattern)' has no valid range",
                advice: "use two rising numbers, as in /mnt/disk{1...4}")
        }
        for number in first...last {
            let zeros = String(repeating: "0", count: max(0, bounds[0].count - "\(number)".count))
            let rest = pattern[close...].dropFirst()
            try expand(
                "\(pattern[..<open])\(zeros)\(number)\(rest)", into: &paths, countMax: countMax)
        }
    }
}
