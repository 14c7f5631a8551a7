import Synchronization

/// How far the buffers and caches of this process shrink to fit its memory limit. The default
/// values shrink nothing.
package struct ProcessMemory: Equatable, Sendable {
    /// Divides the size of every cache.
    package var cacheDivisor: Int = 1
    /// Divides what each chunk store may buffer for writes and repair.
    package var storageDivisor: Int = 1
    /// Whether disks are written, and request bodies are read ahead, in smaller pieces.
    package var hasSmallBuffers: Bool = false
    /// Large requests that may wait for a gateway's memory.
    package var waitingRequestsMax: Int = 128
    /// The kernel's buffer in each direction of an accepted connection; `nil`: the kernel decides.
    package var socketBytes: Int?

    private static let shared: Mutex<ProcessMemory> = Mutex(ProcessMemory())

    package init() {}

    /// Set once, before a node starts.
    package static var current: ProcessMemory {
        get { shared.withLock { $0 } }
        set { shared.withLock { $0 = newValue } }
    }

    /// The size of a cache that has `usual` without a limit, in any unit.
    package static func cache(_ usual: Int, atLeast floor: Int) -> Int {
        max(min(usual, floor), usual / current.cacheDivisor)
    }
}
