import Foundation
import Testing

@testable import HTTPServer
@testable import Gateway

@Suite(.timeLimit(.minutes(1))) struct ClosingSocketsTests {
    @Test func `a gateway's shutdown waits while the kernel holds unsent response bytes`()
        async throws
    {
        try await GatewayFixture.with { fixture in
            // More than the client has room for; so little that the kernel takes it at once.
            let body = [UInt8](repeating: 7, count: HTTPLimits.unawaitedBytesMax)
            _ = try await fixture.send("PUT", "/bucket")
            _ = try await fixture.send("PUT", "/bucket/k", body: body)
            // More than a page of the kernel's table has lines.
            var connections: [RawConnection] = []
            for _ in 0..<60 {
                let connection = try await RawConnection.openSlow(fixture.port)
                try await connection.send(fixture.request("GET", "/bucket/k"))
                try await connection.readOnce()
                connections.append(connection)
            }
            #expect(await fixture.service.shutdown(atMost: .milliseconds(300)) >= 60)
            async let unfinished = fixture.service.shutdown(atMost: .seconds(50))
            for connection in connections { try await connection.resumeReading() }
            for connection in connections { #expect(try await connection.response().body == body) }
            #expect(await unfinished == 0)
        }
    }

    @Test func `unreadable socket tables are not treated as empty`() throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString)
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        #expect(throws: (any Error).self) { try ClosingSockets.count(on: 9000, under: folder.path) }
        // A kernel without IPv6.
        let line = "0: 0100007F:2328 0100007F:A1B2 04 00002000:00000000 04:00\n"
        try Data(line.utf8).write(to: folder.appending(path: "tcp"))
        #expect(try ClosingSockets.count(on: 9000, under: folder.path) == 1)
    }

    @Test(arguments: [
        ("0100007F:2328 0100007F:A1B2 04 00002000:00000000", 1),
        ("0100007F:2328 0100007F:A1B2 09 00000002:00000000", 1),
        ("0000000000000000FFFF00000100007F:2328 00:A1B2 0B 00002000:00000000", 1),
        // Only the end is missing; open; a client's; nonsense.
        ("0100007F:2328 0100007F:A1B2 04 00000001:00002000", 0),
        ("0100007F:2328 0100007F:A1B2 01 00002000:00000000", 0),
        ("0100007F:A1B2 0100007F:2328 04 00002000:00000000", 0),
        (": : 04 :", 0),
    ])
    func `only closed sockets with unsent bytes are counted`(line: String, count: Int) {
        let table = "  sl  local_address rem_address   st tx_queue rx_queue\n   0: \(line) 04:00\n"
        #expect(ClosingSockets.count(on: 9000, in: table) == count)
    }
}
