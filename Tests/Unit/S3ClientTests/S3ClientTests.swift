import HTTPTransport
import NIOCore
import NIOHTTP1
import S3Client
import Synchronization
import Testing

@Suite(.timeLimit(.minutes(2))) struct S3ClientTests {
    @Test func `a broken connection and a 503 are retried with the whole body`() async throws {
        let server = ScriptedServer(.init(missingBytes: 1), .init(status: 503), .init())
        try await server.run { _ = try await $0.send("PUT", "/b/k", body: [1, 2]) }
        #expect(server.requests.count == 3)
        for request in server.requests {
            #expect(request.body == ByteBuffer(bytes: [1, 2]))
            #expect(request.head.headers["authorization"].count == 1)
        }
    }

    @Test func `a listing repeats only the failed page, and ends at its limit`() async throws {
        func page(_ key: String) -> ScriptedServer.Response {
            .init(
                body: "<R><Contents><Key>\(key)</Key><Size>1</Size></Contents>"
                    + "<IsTruncated>true</IsTruncated>"
                    + "<NextContinuationToken>\(key)</NextContinuationToken></R>")
        }
        let server = ScriptedServer(page("a"), .init(status: 500), page("b"))
        var entries: [S3Client.ListEntry] = []
        await #expect(throws: S3ClientError.unusable("it has over 2000 entries")) {
            try await server.run { client in
                try await client.list(bucket: "b", prefix: "", entriesMax: 2000) {
                    entries.append($0)
                }
            }
        }
        #expect(entries == [.object(key: "a", bytes: 1), .object(key: "b", bytes: 1)])
        #expect(server.requests.map { $0.head.uri.hasSuffix("token=a") } == [false, true, true])
    }

    @Test func `an upload sends parts as they fill, and repeats only the failed one`() async throws
    {
        let server = ScriptedServer(
            .init(body: "<R><UploadId>u</UploadId></R>"), .init(), .init(status: 503), .init(),
            .init())
        try await server.run { client in
            let upload = client.upload("/b/k", bytes: 9 << 20)
            try await upload.append(ByteBuffer(repeating: 1, count: 9 << 20))
            #expect(server.requests.count == 2)
            try await upload.finish()
        }
        let parts = server.requests.filter { $0.head.method == .PUT }.compactMap(\.body)
        #expect(parts.map { $0.readableBytes >> 20 } == [8, 1, 1])
        let document = String(buffer: try #require(server.requests.last?.body))
        #expect(document.contains("<PartNumber>2</PartNumber><ETag>e4</ETag>"))
    }

    @Test func `a stream has no size limit, and carries no error response`() async throws {
        let text = String(repeating: "x", count: 1 << 20)
        let count = Mutex(0)
        try await ScriptedServer(.init(status: 503, body: "busy"), .init(body: text)).run {
            client in
            let reply = try await client.response("GET", "/b/k", replyBytesMax: 100) { piece in
                count.withLock { $0 += piece.readableBytes }
            }
            #expect(reply.status == 200 && reply.body.isEmpty)
        }
        let received = count.withLock { $0 }
        #expect(received == text.utf8.count)
    }

    @Test(arguments: [true, false])
    func `a stream that breaks or stalls fails without a retry`(closes: Bool) async {
        let server = ScriptedServer(.init(body: "x", missingBytes: 1, closes: closes), .init())
        await #expect(throws: S3ClientError.self) {
            try await server.run(limit: .seconds(1)) { client in
                _ = try await client.response("GET", "/b/k") { _ in }
            }
        }
    }

    @Test func `a receiver runs before the body ends, and its error is thrown as it is`() async {
        struct DiskFull: Error {}
        await #expect(throws: DiskFull.self) {
            try await ScriptedServer(.init(body: "x", missingBytes: 1, closes: false)).run {
                client in
                _ = try await client.response("GET", "/b/k") { _ in throw DiskFull() }
            }
        }
    }

    @Test func `the size limit does not apply to the length that HEAD reports`() async throws {
        try await ScriptedServer(.init(missingBytes: 1 << 30)).run { client in
            let reply = try await client.send("HEAD", "/b/k")
            #expect(reply.headers["content-length"] == "\(1 << 30)")
        }
    }
}
