import Core
import Foundation

/// Tells the files that a take-over has seen from those that another program has put there since.
///
/// Moving a directory changes only that directory's time, so the times above a file count too. A
/// reclaim changes them as well, so it first leaves a mark for each directory that is still
/// unchanged. Marks are not synced: without one, a file is kept.
extension FileBucket {
    private static let marksName = Array("dstorage-directories".utf8)

    /// When the file last changed or came to its place, in nanoseconds since 1970. Directories
    /// with a mark are left out.
    func changeTime(of key: [UInt8]) throws -> Int {
        var newest = try status(of: key)?.st_ctim.nanoseconds ?? 0
        // A mark precedes the change of its directory, so the times must be read first.
        let directories = try directories(above: key)
        let marks = try Drive.system(at: drive.path)?.child(Self.marksName)
        for (time, mark) in directories where try marks?.status(of: mark) == nil {
            newest = max(newest, time)
        }
        return newest
    }

    /// - Parameter time: In nanoseconds since 1970.
    func markDirectories(above key: [UInt8], unchangedSince time: Int) throws {
        for directory in try directories(above: key) where directory.time <= time {
            try Drive.system(at: drive.path)?.makeChild(Self.marksName)?.makeFile(directory.mark)
        }
    }

    /// - Returns: Their times of change, and the names of their marks, which stand for an inode at
    ///   a path.
    private func directories(above key: [UInt8]) throws -> [(time: Int, mark: [UInt8])] {
        var found: [(time: Int, mark: [UInt8])] = []
        var directory = root
        var path = Array(name.utf8)
        var folders = Self.path(of: key)?.folders[...] ?? []
        while true {
            let status = try directory.status()
            let digest = Digest.sha256(UInt64(status.st_ino).bigEndianBytes + path)
            found.append((status.st_ctim.nanoseconds, Array(Hex.encode(digest).utf8)))
            guard let next = folders.popFirst(), let child = try directory.child(next) else {
                return found
            }
            directory = child
            path += [.slash] + next
        }
    }
}
