import Core
import S3
import Synchronization
import Testing

@testable import Gateway
@testable import ObjectStoreModel

/// Answers that begin before they are known.
@Suite struct LongCopyTests {
    private struct Document {
        var text: String
        /// `false`: the connection ended first.
        var isWhole: Bool

        func read() throws -> XMLElement { try XMLReader.read(Array(text.utf8)) }
    }

    private let body = [UInt8](repeating: 5, count: 100_000)

    /// Sends a request, does `meanwhile` once its client has heard that it is under way, and reads
    /// the rest.
    private func document(
        answering request: [UInt8], on connection: RawConnection,
        meanwhile: () async throws -> Void
    ) async throws -> Document {
        try await connection.send(request)
        let head = try await connection.response(to: "HEAD")
        #expect(head.status == 200 && head["content-length"] == nil)
        #expect(head["content-type"] == "application/xml")
        var text = try await connection.chunk()
        #expect(text == XMLWriter.declaration)
        #expect(try await connection.chunk() == " ")
        try await meanwhile()
        while let chunk = try? await connection.chunk() {
            if chunk.isEmpty { return Document(text: text, isWhole: true) }
            text += chunk
        }
        return Document(text: text, isWhole: false)
    }

    /// Copies `/bucket/a` to `target`. The copy goes on once `meanwhile` is done.
    private func copy(
        _ fixture: GatewayFixture, to target: String, on connection: RawConnection,
        _ headers: [(String, String)] = [], meanwhile: () async throws -> Void = {}
    ) async throws -> Document {
        _ = try await fixture.send("PUT", "/bucket")
        _ = try await fixture.send("PUT", "/bucket/a", body: body)
        fixture.chunks.hold()
        let source = ("x-amz-copy-source", "/bucket/a")
        let request = fixture.request("PUT", target, [source] + headers)
        return try await document(answering: request, on: connection) {
            try await meanwhile()
            fixture.chunks.release()
        }
    }

    private func begin(_ fixture: GatewayFixture) async throws -> String {
        _ = try await fixture.send("PUT", "/bucket")
        let response = try await fixture.send("POST", "/bucket/k?uploads")
        return try XMLReader.read(response.body).text(of: "UploadId") ?? ""
    }

    @Test func `a client receives the start of the response before a long copy is done`()
        async throws
    {
        try await GatewayFixture.with(keepAliveInterval: .milliseconds(10)) { fixture in
            let connection = try await RawConnection.open(fixture.port)
            let document = try await copy(fixture, to: "/bucket/b", on: connection)
            let result = try document.read()
            #expect(document.isWhole && result.name == "CopyObjectResult")
            #expect(result.text(of: "ETag") == "\"\(Hex.encode(Digest.of(body, .md5)))\"")
            // The connection is good for more.
            try await connection.send(fixture.request("GET", "/bucket/b"))
            #expect(try await connection.response().body == body)
        }
    }

    /// minio-go takes any document for success, and `mc mv` then deletes the source.
    @Test func `a copy that fails late ends the connection and sends no document`() async throws {
        try await GatewayFixture.with(keepAliveInterval: .milliseconds(10)) { fixture in
            let connection = try await RawConnection.open(fixture.port)
            let document = try await copy(
                fixture, to: "/bucket/b", on: connection, [("if-none-match", "*")]
            ) {
                _ = try await fixture.send("PUT", "/bucket/b", body: [1])
            }
            #expect(!document.isWhole)
            #expect(document.text.dropFirst(XMLWriter.declaration.count).allSatisfy { $0 == " " })
            #expect(try await fixture.send("GET", "/bucket/b").body == [1])
        }
    }

    @Test func `a part copy that fails late also ends the connection`() async throws {
        try await GatewayFixture.with(keepAliveInterval: .milliseconds(10)) { fixture in
            let upload = "/bucket/k?uploadId=\(try await begin(fixture))"
            let connection = try await RawConnection.open(fixture.port)
            let document = try await copy(fixture, to: upload + "&partNumber=1", on: connection) {
                let aborted = try await fixture.send("DELETE", upload)
                #expect(aborted.status == 204)
            }
            #expect(!document.isWhole && !document.text.contains("Error"))
        }
    }

    @Test func `a failed upload completion is reported in the response document`() async throws {
        try await GatewayFixture.with(keepAliveInterval: .milliseconds(10)) { fixture in
            let upload = try await begin(fixture)
            let part = try await fixture.send(
                "PUT", "/bucket/k?partNumber=1&uploadId=\(upload)", body: body)
            let tag = try #require(part["etag"])
            let isInFlight = Flag()
            fixture.catalogue.beforeNext { try await eventually { !isInFlight.isSet } }
            fixture.catalogue.failNext(.unavailable)
            let list = "<Part><PartNumber>1</PartNumber><ETag>\(tag)</ETag></Part>"
            let request = fixture.request(
                "POST", "/bucket/k?uploadId=\(upload)",
                body: Array("<CompleteMultipartUpload>\(list)</CompleteMultipartUpload>".utf8))
            let connection = try await RawConnection.open(fixture.port)
            let document = try await document(answering: request, on: connection) {
                isInFlight.clear()
            }
            let result = try document.read()
            #expect(document.isWhole && result.name == "Error")
            #expect(result.text(of: "Code") == "SlowDown")
        }
    }
}

/// Set at first.
private final class Flag: Sendable {
    private let value = Atomic<Bool>(true)
    var isSet: Bool { value.load(ordering: .relaxed) }
    func clear() { value.store(false, ordering: .relaxed) }
}
