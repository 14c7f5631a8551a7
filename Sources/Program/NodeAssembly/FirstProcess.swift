import Core
import Foundation

/// The duties of process 1, for when this binary is a container's first process.
package enum FirstProcess {
    static var isCurrentProcess: Bool { getpid() == 1 }

    /// Must be called before anything else. Does nothing unless this is process 1.
    ///
    /// - The kernel drops signals to process 1 unless it has a handler. Without a default handler,
    ///   only SIGKILL could stop a command that has not installed its own. Nothing has been
    ///   acknowledged by then, so the handler can exit at once.
    /// - Process 1 adopts the orphans of other processes in the container (`docker exec`). With
    ///   SIGCHLD ignored, the kernel reaps them. This binary starts no child processes of its own.
    package static func prepare() {
        guard isCurrentProcess else { return }
        for number in [SIGTERM, SIGINT, SIGHUP, SIGQUIT] {
            signal(number) { _exit(128 + $0) }
        }
        signal(SIGCHLD, SIG_IGN)
    }

    /// In a container, refuses a data directory that would vanish with it.
    ///
    /// - Throws: ``MissingVolume`` where this is process 1 and the directory, or the nearest one
    ///   above it that exists, is on the root file system.
    package static func checkVolume(_ path: String) throws(MissingVolume) {
        if isCurrentProcess, !Container.isOnVolume(path) { throw MissingVolume(path: path) }
    }
}

/// There is no volume for the data. The process refuses to start.
package struct MissingVolume: Error, CustomStringConvertible {
    let path: String

    package var description: String {
        "no volume is mounted at \(path): the node's data would be lost with its container, or "
            + "can't be written at all if the root file system is read-only; mount one (docker "
            + "run -v NAME:\(path) …), or set DATA_PATH to where one is mounted"
    }
}
