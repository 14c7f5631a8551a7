import NIOCore

/// A connection's two recurring timers: the keep-alive tick and the earliest call deadline. They
/// use scheduled callbacks, which, unlike scheduled tasks, allocate no promise each time.
extension WireConnection {
    struct Timer: NIOScheduledCallbackHandler, Sendable {
        enum Purpose { case tick, deadline }

        fileprivate let connection: WireConnection
        fileprivate let purpose: Purpose

        func handleScheduledCallback(eventLoop: some EventLoop) {
            switch purpose {
            case .tick:
                connection.tick(eventLoop.now)
                if connection.state != .closed { connection.scheduleTick() }
            case .deadline: connection.expire(eventLoop.now)
            }
        }
    }

    /// - Returns: `nil` if the event loop has shut down, which also closes its connections.
    func schedule(_ purpose: Timer.Purpose, at deadline: NIODeadline) -> NIOScheduledCallback? {
        let timer = Timer(connection: self, purpose: purpose)
        return try? eventLoop.scheduleCallback(at: deadline, handler: timer)
    }
}
