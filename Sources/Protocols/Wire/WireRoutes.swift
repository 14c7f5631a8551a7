import NIOCore

/// A handler of calls. It runs on the event loop and must not block, but may respond later from any
/// thread.
package protocol WireService: Sendable {
    func receive(_ call: ServerCall)
}

/// The handler for each ``Method`` that a node serves. ``WireServer`` dispatches by this table.
package struct WireRoutes: Sendable {
    package typealias CallHandler = @Sendable (ServerCall) -> Void
    package typealias MessageHandler = @Sendable (PeerIdentity, ByteBuffer) -> Void

    /// Wraps the closure, which Swift would otherwise rewrap on every read from a generic table.
    struct CallRoute { let handler: CallHandler }
    struct MessageRoute { let handler: MessageHandler }

    private(set) var calls: MethodTable<CallRoute> = [:]
    private(set) var messages: MethodTable<MessageRoute> = [:]
    /// Serves object lookups for a gateway in the same process, without the node protocol.
    package var localLookup: LocalLookup.Handler?

    package init() {}

    package mutating func on(_ method: Method, _ handler: @escaping CallHandler) {
        calls[method] = CallRoute(handler: handler)
    }

    package mutating func on(_ methods: [Method], _ service: some WireService) {
        for method in methods { on(method) { service.receive($0) } }
    }

    /// Registers a handler for one-way messages. It runs on the event loop and must not block.
    package mutating func onMessage(_ method: Method, _ handler: @escaping MessageHandler) {
        messages[method] = MessageRoute(handler: handler)
    }
}
