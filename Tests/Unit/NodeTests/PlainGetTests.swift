import Core
import Foundation
import Testing

@testable import CLI

/// A server on the loopback interface that answers one connection with what it was told.
private final class OneShotServer: Sendable {
    let address: HostPort
    private let listener: Int32

    /// - Parameter response: `nil`: it accepts and is silent.
    init(_ response: String?) throws {
        let listener = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        var place = sockaddr_in()
        place.sin_family = sa_family_t(AF_INET)
        place.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
        var length = socklen_t(MemoryLayout<sockaddr_in>.size)
        let isBound = withUnsafeMutablePointer(to: &place) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { generic in
                bind(listener, generic, length) == 0 && listen(listener, 4) == 0
                    && getsockname(listener, generic, &length) == 0
            }
        }
        try #require(isBound)
        self.listener = listener
        address = HostPort(host: "127.0.0.1", port: Int(UInt16(bigEndian: place.sin_port)))
        guard let response else { return }
        Thread.detachNewThread {
            let client = accept(listener, nil, nil)
            guard client >= 0 else { return }
            var buffer = [UInt8](repeating: 0, count: 1024)
            _ = buffer.withUnsafeMutableBytes { recv(client, $0.baseAddress, $0.count, 0) }
            let bytes = Array(response.utf8)
            _ = bytes.withUnsafeBytes {
                send(client, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
            }
            close(client)
        }
    }

    func stop() {
        shutdown(listener, Int32(SHUT_RDWR))
        close(listener)
    }
}

@Suite struct PlainGetTests {
    private func fetch(_ address: HostPort, within limit: Duration = .seconds(5)) async -> String {
        switch await PlainGet.getOnThread(address, "/health", within: limit) {
        case .success(let response): "\(response.status) \(response.text)"
        case .failure(let failure): "\(failure)"
        }
    }

    @Test(arguments: [
        ("HTTP/1.1 200 OK\r\ncontent-length: 8\r\n\r\nhealthy\n", "200 healthy"),
        ("HTTP/1.0 503 Service Unavailable\r\n\r\nno leader", "503 no leader"),
        ("SSH-2.0-OpenSSH_9.2\r\n\r\n", "the response is not HTTP"),
        ("HTTP/1.1 200 OK\r\n", "the response is not HTTP"), ("", "the response is not HTTP"),
        (
            "HTTP/1.1 200 OK\r\n\r\n" + String(repeating: "x", count: PlainGet.bytesMax),
            "the response is too large"
        ),
    ])
    func `a server's response is returned unchanged`(said: String, read: String) async throws {
        let server = try OneShotServer(said)
        defer { server.stop() }
        #expect(await fetch(server.address) == read)
    }

    @Test func `a request to an unresponsive server ends at the timeout`() async throws {
        let server = try OneShotServer(nil)
        defer { server.stop() }
        #expect(await fetch(server.address, within: .milliseconds(100)) == "the request timed out")
    }

    @Test func `a refused connection and an unknown host are reported`() async throws {
        let server = try OneShotServer(nil)
        server.stop()
        #expect(await fetch(server.address) == "connect: Connection refused")
        // The label is too long for DNS, so the lookup fails without a query.
        let name = String(repeating: "a", count: 70) + ".invalid"
        let nowhere = await fetch(HostPort(host: name, port: 9000))
        #expect(nowhere.hasPrefix("the host name "))
    }
}
