import Synchronization

/// Counters of one ``WirePool`` or ``WireServer`` since its creation, for metrics.
package final class WireCounters: Sendable {
    package let callsReceived = Atomic<Int>(0)
    package let messagesReceived = Atomic<Int>(0)
    /// Incoming one-way messages that were not permitted or had no handler.
    package let messagesRefused = Atomic<Int>(0)
    package let messagesSent = Atomic<Int>(0)
    /// Outgoing one-way messages that exceeded a limit or had no usable connection.
    package let messagesDropped = Atomic<Int>(0)
    package let callsOpened = Atomic<Int>(0)
    package let connectionsMade = Atomic<Int>(0)
    package let connectionsFailed = Atomic<Int>(0)
    /// The number of handler tasks that are running.
    let tasks = Atomic<Int>(0)

    init() {}
}
