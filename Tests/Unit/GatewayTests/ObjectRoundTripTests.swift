import Core
import S3
import Testing

@testable import Gateway

@Suite struct ObjectRoundTripTests {
    private static let sizes = [0, 1, 5000, 9000, 65_536, 200_000, 8 << 20, (8 << 20) + 1]

    private func pattern(_ count: Int) -> [UInt8] {
        (0..<count).map { UInt8(truncatingIfNeeded: $0 &* 31 &+ $0 >> 8) }
    }

    @Test(arguments: sizes)
    func `an object is read back as it was written`(size: Int) async throws {
        try await GatewayFixture.with { fixture in
            #expect(try await fixture.send("PUT", "/bucket").status == 200)
            let body = pattern(size)
            let put = try await fixture.send(
                "PUT", "/bucket/a/b%20c?x-id=PutObject",
                [
                    ("content-type", "text/plain"), ("x-amz-meta-Colour", "red"),
                    ("cache-control", "no-cache"), ("content-encoding", "gzip"),
                ], body: body)
            let etag = "\"\(Hex.encode(Digest.of(body, .md5)))\""
            #expect(put.status == 200 && put["etag"] == etag)
            let get = try await fixture.send("GET", "/bucket/a/b%20c")
            #expect(get.status == 200)
            #expect(get.body == body)
            #expect(get["content-length"] == "\(size)" && get["etag"] == etag)
            #expect(get["content-type"] == "text/plain" && get["x-amz-meta-colour"] == "red")
            #expect(get["accept-ranges"] == "bytes" && get["content-encoding"] == "gzip")
            #expect(get["last-modified"].flatMap(HTTPDate.parse) != nil)
            #expect(get["x-amz-request-id"]?.count == 16)
            let head = try await fixture.send("HEAD", "/bucket/a/b%20c")
            #expect(head.status == 200 && head["content-length"] == "\(size)")
            #expect(head["etag"] == etag)
            #expect(try await fixture.send("DELETE", "/bucket/a/b%20c").status == 204)
            #expect(try await fixture.send("GET", "/bucket/a/b%20c").code == "NoSuchKey")
        }
    }

    /// Behind the end of an answer the connection may close, with what its client has not taken.
    @Test(arguments: [900_000, 2_500_000])
    func `a gateway that stops lets slow clients read to the end`(size: Int) async throws {
        try await GatewayFixture.with { fixture in
            _ = try await fixture.send("PUT", "/bucket")
            _ = try await fixture.send("PUT", "/bucket/k", body: pattern(size))
            let connection = try await RawConnection.openSlow(fixture.port)
            try await connection.send(fixture.request("GET", "/bucket/k"))
            try await connection.readOnce()
            async let unfinished = fixture.service.shutdown(atMost: .seconds(60))
            // Whoever comes now is refused, or told to go with all others.
            let other = try await RawConnection.open(fixture.port)
            try? await other.send(Array("GET /health HTTP/1.1\r\nhost: a\r\n\r\n".utf8))
            #expect(await other.isClosedByServer())
            try await connection.resumeReading()
            #expect(try await connection.response().body == pattern(size))
            #expect(await connection.isClosedByServer())
            #expect(await unfinished == 0)
        }
    }

    @Test func `one connection serves many requests, including pipelined ones`() async throws {
        try await GatewayFixture.with { fixture in
            let connection = try await RawConnection.open(fixture.port)
            try await connection.send(fixture.request("PUT", "/bucket"))
            #expect(try await connection.response().status == 200)
            var bytes: [UInt8] = []
            for index in 0..<20 {
                bytes += fixture.request("PUT", "/bucket/\(index)", body: pattern(index * 1000))
                bytes += fixture.request("HEAD", "/bucket/\(index)")
                bytes += fixture.request("GET", "/bucket/\(index)")
            }
            try await connection.send(bytes)
            for index in 0..<20 {
                #expect(try await connection.response().status == 200)
                let head = try await connection.response(to: "HEAD")
                #expect(head["content-length"] == "\(index * 1000)")
                #expect(try await connection.response().body == pattern(index * 1000))
            }
        }
    }

    @Test func `ranges`() async throws {
        try await GatewayFixture.with { fixture in
            _ = try await fixture.send("PUT", "/bucket")
            let body = pattern(150_000)
            _ = try await fixture.send("PUT", "/bucket/k", body: body)
            for (text, range) in [
                ("bytes=0-0", 0..<1), ("bytes=65530-65545", 65530..<65546),
                ("bytes=149999-", 149_999..<150_000), ("bytes=-10", 149_990..<150_000),
                ("bytes=100-999999", 100..<150_000),
            ] {
                let get = try await fixture.send("GET", "/bucket/k", [("range", text)])
                #expect(get.status == 206 && get.body == Array(body[range]), "\(text)")
                #expect(
                    get["content-range"]
                        == "bytes \(range.lowerBound)-\(range.upperBound - 1)/150000")
                let head = try await fixture.send("HEAD", "/bucket/k", [("range", text)])
                #expect(head.status == 206 && head["content-length"] == "\(range.count)")
            }
            let beyond = try await fixture.send("GET", "/bucket/k", [("range", "bytes=150000-")])
            #expect(beyond.status == 416 && beyond.code == "InvalidRange")
            #expect(beyond["content-range"] == "bytes */150000")
            let several = try await fixture.send("GET", "/bucket/k", [("range", "bytes=0-1,4-5")])
            #expect(several.status == 200 && several.body == body)
        }
    }

    @Test func `a range is served only if the object matches If-Range`() async throws {
        try await GatewayFixture.with { fixture in
            _ = try await fixture.send("PUT", "/bucket")
            let etag = try await fixture.send("PUT", "/bucket/k", body: [1, 2, 3])["etag"] ?? ""
            let date = try await fixture.send("HEAD", "/bucket/k")["last-modified"] ?? ""
            let old = HTTPDate.format(WallTime(milliseconds: 784_111_777_000))
            for (known, isSame) in [
                (etag, true), (date, true), ("W/" + etag, false), ("\"other\"", false),
                (old, false), ("nonsense", false),
            ] {
                let headers = [("range", "bytes=1-1"), ("if-range", known)]
                let get = try await fixture.send("GET", "/bucket/k", headers)
                #expect(get.status == (isSame ? 206 : 200), "\(known)")
                #expect(get.body == (isSame ? [2] : [1, 2, 3]), "\(known)")
                let head = try await fixture.send("HEAD", "/bucket/k", headers)
                #expect(head.status == get.status, "\(known)")
            }
            // The rest of what was longer once.
            let rest = [("range", "bytes=9-"), ("if-range", "\"other\"")]
            #expect(try await fixture.send("GET", "/bucket/k", rest).body == [1, 2, 3])
        }
    }

    @Test func `conditional reads and writes are honoured`() async throws {
        try await GatewayFixture.with { fixture in
            _ = try await fixture.send("PUT", "/bucket")
            let put = try await fixture.send("PUT", "/bucket/k", body: [1, 2, 3])
            let etag = put["etag"] ?? ""
            let same = try await fixture.send("GET", "/bucket/k", [("if-none-match", etag)])
            #expect(same.status == 304 && same["etag"] == etag && same.body.isEmpty)
            let other = try await fixture.send("GET", "/bucket/k", [("if-match", "\"no\"")])
            #expect(other.status == 412 && other.code == "PreconditionFailed")
            let head = try await fixture.send("HEAD", "/bucket/k", [("if-match", "\"no\"")])
            #expect(head.status == 412)
            let again = try await fixture.send(
                "PUT", "/bucket/k", [("if-none-match", "*")], body: [4])
            #expect(again.status == 412)
            let changed = try await fixture.send(
                "PUT", "/bucket/k", [("if-match", etag)], body: [4])
            #expect(changed.status == 200)
            #expect(try await fixture.send("GET", "/bucket/k").body == [4])
        }
    }

    @Test func `a reader can override response headers`() async throws {
        try await GatewayFixture.with { fixture in
            _ = try await fixture.send("PUT", "/bucket")
            _ = try await fixture.send("PUT", "/bucket/k", body: [1])
            let get = try await fixture.send(
                "GET",
                "/bucket/k?response-content-type=a%2Fb&response-content-disposition=attachment")
            #expect(get["content-type"] == "a/b" && get["content-disposition"] == "attachment")
        }
    }

    @Test func `copies`() async throws {
        try await GatewayFixture.with { fixture in
            _ = try await fixture.send("PUT", "/bucket")
            let body = pattern(100_000)
            _ = try await fixture.send("PUT", "/bucket/a%20b", [("x-amz-meta-x", "1")], body: body)
            let copy = try await fixture.send(
                "PUT", "/bucket/c", [("x-amz-copy-source", "/bucket/a%20b")])
            #expect(copy.status == 200 && copy.text.contains("<CopyObjectResult"))
            let get = try await fixture.send("GET", "/bucket/c")
            #expect(get.body == body && get["x-amz-meta-x"] == "1")
            let itself = try await fixture.send(
                "PUT", "/bucket/c", [("x-amz-copy-source", "bucket/c")])
            #expect(itself.status == 400 && itself.code == "InvalidRequest")
            let replaced = try await fixture.send(
                "PUT", "/bucket/c",
                [
                    ("x-amz-copy-source", "bucket/c"), ("x-amz-metadata-directive", "REPLACE"),
                    ("x-amz-meta-x", "2"),
                ])
            #expect(replaced.status == 200)
            #expect(try await fixture.send("HEAD", "/bucket/c")["x-amz-meta-x"] == "2")
        }
    }
}
