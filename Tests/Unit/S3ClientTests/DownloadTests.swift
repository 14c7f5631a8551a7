import HTTPTransport
import S3Base
import S3Client
import Testing

@Suite(.timeLimit(.minutes(2))) struct DownloadTests {
    private let stalled = ScriptedServer(.init(body: "abc", missingBytes: 1, closes: false))
    /// More than the sockets' buffers hold.
    private static let large = ScriptedServer.Response(
        body: String(repeating: "x", count: 48 << 20))

    private func get(_ endpoint: HTTPEndpoint, _ path: String = "/", idle: Duration = .seconds(60))
        async throws -> Download
    {
        try await Download(
            .get, "\(endpoint)\(path)", headers: S3Headers(), tls: nil, idleLimit: idle)
    }

    @Test func sendsThePathUnchanged() async throws {
        let server = ScriptedServer(.init(status: 404, body: "abc"))
        let path = "/b//x/../%2B%00%C3%A9/./?versionId=a%2Bb"
        try await server.listen {
            let download = try await get($0, path)
            #expect(download.status == 404)
            let body = try await download.collect(upTo: 3, within: .seconds(60))
            #expect(body == Array("abc".utf8))
        }
        #expect(server.requests.map(\.head.uri) == [path])
    }

    @Test func aCutBodyFails() async throws {
        try await ScriptedServer(.init(body: "abc", missingBytes: 1)).listen { endpoint in
            await #expect(throws: (any Error).self) {
                try await get(endpoint).collect(upTo: 9, within: .seconds(60))
            }
        }
    }

    @Test func aStalledBodyTimesOut() async throws {
        try await stalled.listen { endpoint in
            await #expect(throws: Download.Timeout.self) {
                try await get(endpoint, idle: .milliseconds(40)).collect(
                    upTo: 9, within: .seconds(60))
            }
        }
    }

    @Test func cancellationEndsAWait() async throws {
        try await stalled.listen {
            let download = try await get($0)
            let reader = Task { try await download.collect(upTo: 9, within: .seconds(60)) }
            reader.cancel()
            await #expect(throws: CancellationError.self) { try await reader.value }
        }
    }

    @Test func aPausedReaderHoldsTheServerBack() async throws {
        let server = ScriptedServer(Self.large)
        try await server.listen {
            let download = try await get($0)
            try await Task.sleep(for: .milliseconds(200))
            let finished = server.finished.load(ordering: .relaxed)
            #expect(finished == 0)
            var count = 0
            while let buffer = try await download.next() { count += buffer.readableBytes }
            #expect(count == Self.large.body.utf8.count)
        }
    }

    @Test func releasingClosesTheConnection() async throws {
        let server = ScriptedServer(Self.large)
        try await server.listen {
            let status = try await get($0).status
            #expect(status == 200)
            while server.finished.load(ordering: .relaxed) == 0 {
                try await Task.sleep(for: .milliseconds(5))
            }
        }
    }
}
