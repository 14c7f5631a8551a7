import NIOCore

/// A handler of calls. Runs on the event loop: it must not block, and may answer later from any
/// thread.
package protocol WireService: Sendable {
    func receive(_ call: ServerCall)
}

/// Who handles what on this node.
package struct WireRoutes: Sendable {
    package typealias CallHandler = @Sendable (ServerCall) -> Void
    package typealias MessageHandler = @Sendable (PeerIdentity, ByteBuffer) -> Void

    /// A bare function would be wrapped anew each time that it is taken out of a table.
    struct CallRoute { let handler: CallHandler }
    struct MessageRoute { let handler: MessageHandler }

    private(set) var calls: MethodTable<CallRoute> = [:]
    private(set) var messages: MethodTable<MessageRoute> = [:]
    package var localLookup: LocalLookup.Handler?

    package init() {}

    package mutating func on(_ method: Method, _ handler: @escaping CallHandler) {
        calls[method] = CallRoute(handler: handler)
    }

    package mutating func on(_ methods: [Method], _ service: some WireService) {
        for method in methods { on(method) { service.receive($0) } }
    }

    /// One-way messages (Raft): on the loop, must not block.
    package mutating func onMessage(_ method: Method, _ handler: @escaping MessageHandler) {
        messages[method] = MessageRoute(handler: handler)
    }
}
