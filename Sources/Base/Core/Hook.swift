import Synchronization

/// A replaceable callback that threads share.
///
/// Use it instead of a `Mutex` of a function. There, Swift 6.3 writes the function back inside two
/// more thunks after every `withLock`, so that each call is slower and deeper than the last.
///
/// As a struct, it crashes Swift 6.3 in debug builds of other modules, whose code refers to `Slot`.
package final class Hook<Event>: Sendable {
    private struct Slot {
        var callback: (@Sendable (Event) -> Void)?
    }

    private let slot = Mutex(Slot())

    package init() {}

    package var callback: (@Sendable (Event) -> Void)? {
        slot.withLock { $0.callback }
    }

    package func set(_ callback: (@Sendable (Event) -> Void)?) {
        slot.withLock { $0.callback = callback }
    }
}
