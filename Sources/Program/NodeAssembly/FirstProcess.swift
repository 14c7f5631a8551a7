import Core
import Foundation

/// What the first process of a container owes to the kernel, where this program is it.
package enum FirstProcess {
    static var isThis: Bool { getpid() == 1 }

    /// Called before anything else. Does nothing for other processes, for which the kernel does
    /// it.
    ///
    /// - The kernel drops signals to process 1 that it has no handler for: without one, what comes
    ///   before a command installs its own (or in commands without one) could only be killed.
    ///   Nothing has been promised to anybody by then, so ending at once is right.
    /// - Orphans of other processes in the container (`docker exec`) become ours. Where SIGCHLD is
    ///   ignored, the kernel buries them. This program starts no processes of its own.
    package static func prepare() {
        guard isThis else { return }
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
        if isThis, !Container.isOnVolume(path) { throw MissingVolume(path: path) }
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
