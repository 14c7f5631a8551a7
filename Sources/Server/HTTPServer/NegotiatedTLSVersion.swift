import NIOCore
import Synchronization
import Wire

/// The TLS version of one connection. It is read once, because that takes a turn of the event loop.
final class NegotiatedTLSVersion: Sendable {
    private let known = Mutex<String?>(nil)

    /// `1.2` or `1.3`; `nil` if the connection has closed.
    func of(_ channel: any Channel) async -> String? {
        if let version = known.withLock({ $0 }) { return version }
        let version = await HTTPSPipeline.version(on: channel)
        known.withLock { $0 = version }
        return version
    }
}
