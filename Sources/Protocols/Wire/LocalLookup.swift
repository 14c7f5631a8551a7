import Core
import NIOCore
import Synchronization

/// A gateway's fast path for looking up an object in a coordinator of the same process, without the
/// node protocol. It covers only the common case: on `nil`, the caller falls back to
/// `catalogue.query`.
package struct LocalLookup: Sendable {
    /// Calls `done` once, with the response to a `GetObject` query, or with `nil` if the fast path
    /// cannot serve it. `range` is the Raft group that holds the object's metadata. `seenIndex` is
    /// its highest log index that the caller knows to be committed; a leader that has committed
    /// less must not respond.
    package typealias Handler =
        @Sendable (
            _ range: RangeID, _ query: [UInt8], _ seenIndex: UInt64, _ deadline: NIODeadline,
            _ loop: any EventLoop, _ done: @escaping @Sendable ([UInt8]?) -> Void
        ) -> Void

    /// Resumes the caller once, on the response or the timeout, whichever comes first.
    private final class Waiter: NIOScheduledCallbackHandler, Sendable {
        let continuation = Mutex<UnsafeContinuation<[UInt8]?, Never>?>(nil)

        func resume(_ response: [UInt8]?) {
            continuation.withLock { $0.take() }?.resume(returning: response)
        }

        func handleScheduledCallback(eventLoop: some EventLoop) { resume(nil) }
    }

    let handler: Handler
    let loop: any EventLoop

    /// - Returns: `nil` if the handler declines the query or does not respond within the timeout.
    package func lookUp(
        _ query: [UInt8], of range: RangeID, seenIndex: UInt64, timeout: TimeAmount
    ) async -> [UInt8]? {
        let waiter = Waiter()
        let deadline = loop.now + timeout
        return await withUnsafeContinuation { continuation in
            waiter.continuation.withLock { $0 = continuation }
            guard let timer = try? loop.scheduleCallback(at: deadline, handler: waiter) else {
                return waiter.resume(nil)
            }
            handler(range, query, seenIndex, deadline, loop) { response in
                waiter.resume(response)
                timer.cancel()
            }
        }
    }
}

extension WirePool {
    package var hasLocalNodes: Bool { configuration.localNodes != nil }

    /// - Returns: `nil` unless the node runs in this process and would accept a query: it is in the
    ///   same cluster, and not from before a restore or recovery (an earlier incarnation).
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
