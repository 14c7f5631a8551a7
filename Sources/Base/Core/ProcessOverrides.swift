import CCore
import Synchronization

/// The process-wide dependencies that a simulation replaces: randomness, disk threads and limits.
///
/// A replacement applies only on the thread that runs the simulation. So one thread and one seed
/// determine the whole run, and the other threads of the process are unaffected.
package enum ProcessOverrides {
    package struct Replacement: Sendable {
        /// Random bits.
        package var random: @Sendable () -> UInt64
        /// Returns the executor for the ``DiskThread`` of this name, which runs its jobs in order.
        package var disk: @Sendable (String) -> @Sendable (@escaping DiskThread.Job) -> Void
        /// Whether the limit of this name takes its `tight` value; see ``limit(_:tight:name:)``.
        package var isTight: @Sendable (StaticString) -> Bool

        package init(
            random: @escaping @Sendable () -> UInt64,
            disk: @escaping @Sendable (String) -> @Sendable (@escaping DiskThread.Job) -> Void,
            isTight: @escaping @Sendable (StaticString) -> Bool
        ) {
            self.random = random
            self.disk = disk
            self.isTight = isTight
        }
    }

    private static let current = Mutex<Replacement?>(nil)

    /// `nil` on threads that run no simulation.
    package static var replacement: Replacement? {
        dst_simulation() == nil ? nil : current.withLock { $0 }
    }

    /// A limit that a real node reaches only in years. Some simulation runs tighten it, so that the
    /// code at its boundary runs constantly.
    ///
    /// - Parameters:
    ///   - usual: The value on every real node.
    ///   - tight: A value that is equally correct, only slower.
    package static func limit<Value>(
        _ usual: Value, tight: Value, name: StaticString = #function
    ) -> Value {
        replacement?.isTight(name) == true ? tight : usual
    }

    /// Installs the replacement once for all simulations of the process, which it distinguishes by
    /// their threads.
    package static func replace(with replacement: Replacement) {
        current.withLock { $0 = replacement }
    }
}
