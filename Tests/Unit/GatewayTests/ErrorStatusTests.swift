import AdminAPI
import Testing

/// Whether a failed request counts as the client's fault or the server's.
@Suite struct ErrorStatusTests {
    @Test func `an error of an unknown type is a logged 500`() async throws {
        try await GatewayFixture.with { fixture in
            let response = try await fixture.send("GET", adminAPI.hold.show.target)
            #expect(response.status == 500 && response.code == "InternalError")
            #expect(!response.text.contains("Input/output"))
            let lines = fixture.errors.lines
            #expect(lines.count == 1 && lines[0].contains("Input/output error"), "\(lines)")
        }
    }

    @Test func `an unavailable catalogue is a 503`() async throws {
        try await GatewayFixture.with { fixture in
            let route = adminAPI.hold.release
            let response = try await fixture.send(route.operation.method, route.target)
            #expect(response.status == 503 && response.code == "SlowDown")
        }
    }

    @Test func `a body that is not valid HTTP is the client's fault`() async throws {
        try await GatewayFixture.with { fixture in
            _ = try await fixture.send("PUT", "/bucket")
            let head = fixture.request(
                "POST", "/bucket?delete", [("transfer-encoding", "chunked")],
                payload: "UNSIGNED-PAYLOAD")
            let connection = try await RawConnection.open(fixture.port)
            try await connection.send(head + Array("3\r\nabc\r\nnot a size\r\n".utf8))
            let response = try await connection.response(to: "POST")
            #expect(response.status == 400 && response.code == "IncompleteBody")
            #expect(fixture.errors.lines == [])
        }
    }
}
