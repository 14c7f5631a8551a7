import ChunkStore
import Coordinator
import Core
import Foundation
import NodeConfiguration
import StorageNode

/// A condition of a data directory that shows as an I/O error or a full disk, but has its own
/// remedy.
///
/// It is looked for only after a failure, and by trying the directory itself.
enum DirectoryFault: Equatable, Sendable, CustomStringConvertible {
    case readOnly(directory: String)
    case noInodes(directory: String)
    case noSharedMaps(directory: String)
    case otherOwner(directory: String, file: String, owner: UInt32)

    private static let entriesMax: Int = 50_000
    private static let responseSeconds: Double = 2

    var description: String {
        switch self {
        case .readOnly(let directory):
            "the file system of \(directory) is read-only. If it was not mounted so, the kernel has "
                + "stopped writes after an error, and the files may be readable for the last time: "
                + "before any fsck, copy the directory to a working disk with "
                + "`cp -a --sparse=always`, and start the node on the copy. Under systemd, also "
                + "check that the unit's ReadWritePaths name it"
        case .noInodes(let directory):
            "the file system of \(directory) has no free inodes: delete files of other programs "
                + "there (`df -i` shows the count)"
        case .noSharedMaps(let directory):
            "the file system of \(directory) does not support shared memory maps (mmap), which "
                + "SQLite needs: name the disks below the pool in DATA_PATHS, or mount mergerfs "
                + "with cache.files=auto-full and other FUSE file systems without direct_io"
        case .otherOwner(let directory, let file, let owner):
            "\(file) belongs to user \(owner), and user \(geteuid()), which runs this process, "
                + "cannot use it: run `chown -R \(geteuid()):\(getegid()) \(directory)`"
        }
    }

    /// Whether one of these conditions can be the cause of the error.
    private static func mayExplain(_ error: any Error) -> Bool {
        switch error {
        case DataDirectoryError.readOnly, DataDirectoryError.full, DataDirectoryError.failed,
            RaftHostError.log, RaftHostError.directory, RaftHostError.catalogue(_, .failed),
            RaftHostError.catalogue(_, .full), is ChunkStoreError, is DurableFileError,
            is FormationError, is InsufficientDiskSpace:
            true
        default: ExitReason(error).kind == .failure && !(error is CancellationError)
        }
    }

    /// - Returns: The error itself, or an ``ExplainedError``. Blocks for a bounded time.
    static func explain(_ error: any Error, in directory: String) -> any Error {
        guard mayExplain(error) else { return error }
        let call = BlockingCall { find(in: directory) }
        guard case let fault?? = BlockingCall.values(of: [call], within: responseSeconds)[0] else {
            return error
        }
        return ExplainedError(cause: error, fault: fault)
    }

    /// Blocks, on a hung disk indefinitely.
    static func find(in directory: String) -> DirectoryFault? {
        if FileSystem.lacksInodes(at: Container.nearestExisting(directory)) {
            return .noInodes(directory: directory)
        }
        // A leftover with this prefix does not keep a node from starting.
        let probe: String = directory + "/node.json.map"
        let file: Int32 = open(probe, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard file >= 0 else {
            guard errno == EROFS else { return foreignFile(in: directory) }
            // An empty directory has nothing to rescue.
            let names: [String] = (try? DataDirectory.files(in: directory)) ?? []
            return names.allSatisfy { $0 == "lost+found" } ? nil : .readOnly(directory: directory)
        }
        defer {
            close(file)
            unlink(probe)
        }
        let map: UnsafeMutableRawPointer? = mmap(
            nil, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0)
        guard map != MAP_FAILED else {
            return errno == ENODEV ? .noSharedMaps(directory: directory) : nil
        }
        munmap(map, 4096)
        return foreignFile(in: directory)
    }

    private static func foreignFile(in directory: String) -> DirectoryFault? {
        var pending: [String] = [directory]
        for _ in 0..<entriesMax {
            guard let path = pending.popLast() else { break }
            var status = stat()
            guard lstat(path, &status) == 0 else { continue }
            if status.st_uid != geteuid(), access(path, R_OK | W_OK) != 0, errno == EACCES {
                return .otherOwner(directory: directory, file: path, owner: status.st_uid)
            }
            guard status.st_mode & S_IFMT == S_IFDIR else { continue }
            // The operator may have mounted the secrets read-only, and MinIO's files are not ours.
            pending += ((try? DataDirectory.files(in: path)) ?? []).filter {
                !["lost+found", AllInOneLayout.secretsName].contains($0) && !$0.hasPrefix(".")
            }.map { path + "/" + $0 }
        }
        return nil
    }
}

/// An error with the remedy of its real cause in place of its own.
struct ExplainedError: Error, CustomStringConvertible {
    let cause: any Error
    let fault: DirectoryFault

    var description: String { "\(fault)".printable }
}
