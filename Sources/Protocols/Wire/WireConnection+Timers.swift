import NIOCore

/// Timers that are set again and again: callbacks, for which a loop makes no promises.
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

    /// - Returns: `nil` where the loop has shut down, and closed its connections.
    func schedule(_ purpose: Timer.Purpose, at deadline: NIODeadline) -> NIOScheduledCallback? {
        let timer = Timer(connection: self, purpose: purpose)
        return try? eventLoop.scheduleCallback(at: deadline, handler: timer)
    }
}
