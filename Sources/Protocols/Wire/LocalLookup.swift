import Core
import NIOCore
import Synchronization

/// Looks up an object in a coordinator of this process, without the node protocol. It is a short
/// cut for the usual case only: the caller falls back to `catalogue.query` for any other.
package struct LocalLookup: Sendable {
    /// Calls `done` once, with the range's answer to a `GetObject` query, or `nil`.
    package typealias Handler =
        @Sendable (
            _ range: RangeID, _ query: [UInt8], _ seenIndex: UInt64, _ deadline: NIODeadline,
            _ loop: any EventLoop, _ done: @escaping @Sendable ([UInt8]?) -> Void
        ) -> Void

    private final class Waiter: NIOScheduledCallbackHandler, Sendable {
        let continuation = Mutex<UnsafeContinuation<[UInt8]?, Never>?>(nil)

        func resume(_ answer: [UInt8]?) {
            continuation.withLock { $0.take() }?.resume(returning: answer)
        }

        func handleScheduledCallback(eventLoop: some EventLoop) { resume(nil) }
    }

    let handler: Handler
    let loop: any EventLoop

    /// - Returns: `nil` without an answer within the timeout.
    package func answer(
        _ query: [UInt8], of range: RangeID, seenIndex: UInt64, timeout: TimeAmount
    ) async -> [UInt8]? {
        let waiter = Waiter()
        let deadline = loop.now + timeout
        return await withUnsafeContinuation { continuation in
            waiter.continuation.withLock { $0 = continuation }
            guard let timer = try? loop.scheduleCallback(at: deadline, handler: waiter) else {
                return waiter.resume(nil)
            }
            handler(range, query, seenIndex, deadline, loop) { answer in
                waiter.resume(answer)
                timer.cancel()
            }
        }
    }
}

extension WirePool {
    package var hasLocalNodes: Bool { configuration.localNodes != nil }

    /// - Returns: `nil` unless the node runs in this process, and would accept a query.
    package func localLookup(on node: NodeID) -> LocalLookup? {
        guard identity.role == .gateway, let server = configuration.localNodes?.server(node),
            server.certificates.identity.node == node,
            server.incarnation.value >= incarnation.value,
            let cluster = configuration.cluster(), server.cluster() == cluster,
            let handler = server.localLookup(for: identity)
        else { return nil }
        return LocalLookup(handler: handler, loop: eventLoop)
    }
}
