import AsyncHTTPClient
import NIOCore

extension HTTPClientResponse {
    /// Reads a body that does not matter, so that the connection can be reused. A long or slow
    /// body is not read to its end, which closes the connection.
    package func discardBody() async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { _ = try? await body.collect(upTo: 64 << 10) }
            group.addTask { try? await Task.sleep(for: .seconds(1)) }
            await group.next()
            group.cancelAll()
        }
    }
}
