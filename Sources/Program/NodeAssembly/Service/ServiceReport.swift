import Core

/// Decides which notifications the service manager gets, and when. Pure: no clock, no socket.
///
/// `READY=1` is sent once the local part of the start is complete: the port is open and the disk is
/// read. Whether the node can serve its role depends on other nodes and may take indefinitely, so
/// the start does not wait for it. `STATUS=` and `/ready` report it instead.
struct ServiceReport: Sendable {
    /// The node's current state.
    struct Facts: Sendable, Equatable {
        /// The local part of the start is complete.
        var isOpen: Bool
        /// Why `/health` fails; `nil` if it passes.
        var problem: String?
        /// Why `/ready` fails; `nil` if it passes.
        var unreadiness: String?
        /// The node was asked to stop.
        var isStopping = false
    }

    /// By how much each `EXTEND_TIMEOUT_USEC` extends the start, while the node reads its disk.
    static let startExtension = Duration.seconds(60)
    static let startExtensionPause = Duration.seconds(10)
    /// A longer status is truncated.
    static let statusBytesMax = 500

    private let watchdog: Duration?
    private var hasSentReady = false
    private var hasSentStopping = false
    private var status: String?
    private var pingedAt: MonotonicTime?
    private var extendedAt: MonotonicTime?

    /// - Parameter watchdog: The timeout of the service manager's watchdog; `nil` if it has none.
    init(watchdog: Duration?) { self.watchdog = watchdog }

    /// How often to call ``message(_:now:)``: every second, or four times within the watchdog's
    /// timeout if that is more often.
    var pause: Duration {
        min(.seconds(1), watchdog.map { $0 / 4 } ?? .seconds(1))
    }

    /// - Returns: The lines of one datagram; `nil` if there is nothing to send.
    mutating func message(_ facts: Facts, now: MonotonicTime) -> String? {
        var lines: [String] = []
        if facts.isStopping {
            if !hasSentStopping { lines.append("STOPPING=1") }
            hasSentStopping = true
        } else if facts.problem == nil, !hasSentReady {
            if facts.isOpen {
                lines.append("READY=1")
                hasSentReady = true
            } else if isDue(extendedAt, Self.startExtensionPause, now) {
                lines.append("EXTEND_TIMEOUT_USEC=\(Self.microseconds(Self.startExtension))")
                extendedAt = now
            }
        }
        // An unhealthy node sends no pings, which triggers the watchdog.
        if let watchdog, facts.problem == nil, isDue(pingedAt, watchdog / 3, now) {
            lines.append("WATCHDOG=1")
            pingedAt = now
        }
        let text = Self.oneLine(statusText(facts))
        if text != status { lines.append("STATUS=\(text)") }
        status = text
        return lines.isEmpty ? nil : lines.joined(separator: "\n")
    }

    /// Call after a message was not delivered, so that everything is sent again.
    mutating func reset() {
        hasSentReady = false
        hasSentStopping = false
        status = nil
        pingedAt = nil
        extendedAt = nil
    }

    private func statusText(_ facts: Facts) -> String {
        if facts.isStopping { return "stopping: handing over and completing in-flight requests" }
        if let problem = facts.problem { return "unhealthy: \(problem)" }
        if !facts.isOpen { return "starting: loading data from disk" }
        return facts.unreadiness.map { "not ready: \($0)" } ?? "ready"
    }

    private func isDue(
        _ last: MonotonicTime?, _ pause: Duration, _ now: MonotonicTime
    ) -> Bool {
        guard let last else { return true }
        return .milliseconds(Int64(clamping: now.milliseconds - last.milliseconds)) >= pause
    }

    private static func microseconds(_ duration: Duration) -> Int64 {
        duration.components.seconds * 1_000_000
    }

    /// Truncates the status and replaces control characters, since it may quote text from a peer.
    static func oneLine(_ text: String) -> String {
        let bytes = text.utf8.prefix(statusBytesMax).map { byte in
            byte < 0x20 || byte == 0x7F ? UInt8(ascii: " ") : byte
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
