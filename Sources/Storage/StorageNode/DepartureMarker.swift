import Core
import Foundation
import Logging
import Synchronization

/// The marker file `departing`, which records that this node asked to be drained (to have its
/// partitions moved to other nodes) because its cloud machine was about to be terminated. If a
/// later process finds the file, the machine was restarted or its disk was attached to another one,
/// and the node asks to be undrained.
final class DepartureMarker: Sendable {
    private let path: String
    private let isWritten: Mutex<Bool>

    /// - Parameter directory: The node's data directory. It is checked for the file only here.
    init(directory: String) {
        path = directory + "/departing"
        isWritten = Mutex(access(path, F_OK) == 0)
    }

    var exists: Bool { isWritten.withLock { $0 } }

    /// Creates the file. Blocks.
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

    /// Deletes the file, once the node is an ordinary member. Blocks if the file exists.
    func remove() {
        isWritten.withLock { isWritten in
            guard isWritten else { return }
            unlink(path)
            isWritten = false
        }
    }
}
