import Core
import Foundation
import Logging
import RaftLog

/// A preallocated, empty file that a coordinator deletes when it finds its disk full at startup, so
/// that it has enough space to open its log and catalogue.
///
/// It is not deleted while the node runs: whatever is filling the disk would take that space too.
package struct Ballast: Sendable {
    private static let name = "ballast"
    private static let retryPause = Duration.seconds(2)

    private let bytes: Int
    private let disk: FileDisk
    private let logger: Logger

    package init(directory: String, logger: Logger) {
        bytes = CatalogueBudget(directory: directory).ballastBytes
        disk = FileDisk(directory: directory)
        self.logger = logger
    }

    private var freeBytes: Int { DataDirectory.freeBytes(at: disk.directory) ?? .max }

    /// `nil` if there is no file.
    private var size: Int? {
        var status = stat()
        return stat(disk.directory + "/" + Self.name, &status) == 0 ? Int(status.st_size) : nil
    }

    /// Deletes the file if less than its size is free. Call this before the log and the catalogue
    /// are opened. Blocks.
    package func releaseIfFull() throws(DiskError) {
        guard size != nil, freeBytes < bytes else { return }
        try disk.remove(Self.name)
        // A journalling file system reuses the blocks only once the removal is committed.
        try disk.syncDirectory()
        logger.warning("ballast file deleted to start on a full disk: free up space")
    }

    /// Returns once the file exists, or the task is cancelled.
    package func create(clocks: any Clocks) async {
        let thread = DiskThread(name: "ballast", jobCountMax: 1)
        defer { thread.stop() }
        var isLogged = false
        repeat {
            do {
                if try await thread.run({ try createIfSpaceAllows() }) { return }
            } catch {
                if isLogged { continue }
                isLogged = true
                logger.warning("cannot create the ballast file", metadata: ["error": "\(error)"])
            }
        } while (try? await clocks.tick(every: Self.retryPause)) != nil
    }

    /// Creates the file only if as much space again stays free.
    ///
    /// - Returns: Whether the file exists with the right size.
    private func createIfSpaceAllows() throws(DiskError) -> Bool {
        if size == bytes { return true }
        guard freeBytes >= 2 * bytes else { return false }
        // Left from an interrupted allocation, or from before the disk was resized.
        if size != nil { try disk.remove(Self.name) }
        _ = try disk.create(Self.name, bytes: bytes)
        return true
    }
}
