import Core
import Foundation
import Logging
import Synchronization

/// A file that says that this node asked to be drained, because its machine was about to go. Who
/// finds it is there after all: a cloud has started the machine again, or another one with its
/// disk.
final class DepartureNote: Sendable {
    private let path: String
    private let isWritten: Mutex<Bool>

    /// - Parameter directory: Of the node; looked at once.
    init(directory: String) {
        path = directory + "/departing"
        isWritten = Mutex(access(path, F_OK) == 0)
    }

    var isThere: Bool { isWritten.withLock { $0 } }

    /// Blocks.
    func write(_ logger: Logger) {
        isWritten.withLock { isWritten in
            if isWritten { return }
            do {
                try DurableFile.replace(path, with: [])
                isWritten = true
            } catch {
                logger.warning(
                    """
                    cannot record the termination notice: if this machine comes back, run \
                    `dstnode node undrain`
                    """, metadata: ["error": "\(error)"])
            }
        }
    }

    /// The node is a member again, or still. Blocks where there is one.
    func remove() {
        isWritten.withLock { isWritten in
            guard isWritten else { return }
            unlink(path)
            isWritten = false
        }
    }
}
