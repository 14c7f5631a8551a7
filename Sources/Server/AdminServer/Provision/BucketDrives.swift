import Core
import Foundation

/// MinIO's drives, on which creating a directory requests a bucket (``DirectoryBuckets``). All
/// calls block.
package struct BucketDrives: Sendable {
    private static let entriesMax = 20_000
    private static let treeEntriesMax = 64

    let paths: [String]
    private let recordPath: String
    private let isBucket: @Sendable (_ name: String, _ drive: String) -> Bool
    private let mayChange: @Sendable (_ drive: String) -> Bool

    /// - Parameter recordPath: A file for the directories that have become buckets.
    package init(
        paths: [String], recordPath: String,
        isBucket: @escaping @Sendable (_ name: String, _ drive: String) -> Bool,
        mayChange: @escaping @Sendable (_ drive: String) -> Bool
    ) {
        self.paths = paths
        self.recordPath = recordPath
        self.isBucket = isBucket
        self.mayChange = mayChange
    }

    static func name(of path: String) -> String { String(path.split(separator: "/").last ?? "") }

    /// - Returns: The paths of all entries, and of the new ones that ask for a bucket. A drive that
    ///   cannot be listed keeps its known entries.
    func scan(known: Set<String>) -> (present: Set<String>, requests: [String]) {
        var present: Set<String> = []
        var requests: [String] = []
        for drive in paths {
            guard let names = try? DataDirectory.files(in: drive) else {
                present.formUnion(known.filter { $0.hasPrefix(drive + "/") })
                continue
            }
            for name in names.prefix(Self.entriesMax) {
                let path = "\(drive)/\(name)"
                present.insert(path)
                if !known.contains(path), Self.isDirectory(path), isBucket(name, drive) {
                    requests.append(path)
                }
            }
        }
        return (present, requests)
    }

    /// Removes empty directories only, never a file or a link.
    ///
    /// - Returns: Whether the directory is gone.
    func remove(_ path: String) -> Bool {
        guard let drive = paths.first(where: { path.hasPrefix($0 + "/") }), mayChange(drive),
            let tree = Self.emptyTree(path)
        else { return false }
        return tree.reversed().allSatisfy { rmdir($0) == 0 }
            && (try? DurableFile.syncDirectory(drive)) != nil
    }

    /// The directory and those below it, parents first; `nil` if it holds anything else.
    static func emptyTree(_ path: String) -> [String]? {
        var tree = [path]
        for index in 0...treeEntriesMax {
            guard index < tree.count else { return tree }
            let next = tree[index]
            guard isDirectory(next), let names = try? DataDirectory.files(in: next) else { break }
            tree += names.prefix(treeEntriesMax).map { "\(next)/\($0)" }
        }
        return nil
    }

    /// A path for each line. A damaged line matches no directory, and is dropped.
    func readRecord() -> Set<String> {
        let bytes = FileManager.default.contents(atPath: recordPath) ?? Data()
        return Set(String(decoding: bytes, as: UTF8.self).split(separator: "\n").map(String.init))
    }

    func writeRecord(_ paths: Set<String>) throws {
        try DurableFile.replace(
            recordPath, with: Array(paths.sorted().joined(separator: "\n").utf8))
    }

    private static func isDirectory(_ path: String) -> Bool {
        var status = stat()
        return lstat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
    }
}
