import CCore
import Synchronization

/// What nodes of one process share, and a simulation puts something else in the place of on the
/// thread that it runs on: so one thread and one seed decide everything there, and other threads of
/// the process notice nothing.
package enum ProcessDoors {
    package struct Replacement: Sendable {
        /// Random bits.
        package var random: @Sendable () -> UInt64
        /// Takes the jobs of the ``DiskThread`` of this name: one after another, in order.
        package var disk: @Sendable (String) -> @Sendable (@escaping DiskThread.Job) -> Void
        /// Whether the limit of this name is tight.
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

    /// A limit that is met in years of a real node, and that some simulated worlds make tight: what
    /// happens at its border happens there all the time.
    ///
    /// - Parameters:
    ///   - usual: What every real node has.
    ///   - tight: Works as well, only slower.
    package static func limit<Value>(
        _ usual: Value, tight: Value, name: StaticString = #function
    ) -> Value {
        replacement?.isTight(name) == true ? tight : usual
    }

    /// For all simulations of the process, once: they tell each other apart by their threads.
    package static func replace(with replacement: Replacement) {
        current.withLock { $0 = replacement }
    }
}
