import ClusterView
import Messages
import Core
import S3
import Testing

@testable import Gateway

/// Bodies in S3's own framing, checksums, presigned requests.
@Suite struct StreamingTests {
    private let body = (0..<150_000).map { UInt8(truncatingIfNeeded: $0 &* 7) }

    /// A PUT whose body is framed in chunks of 64 KiB.
    private func put(
        _ fixture: GatewayFixture, _ target: String, mode: String, trailer: (String, String)? = nil,
        damage: (inout [UInt8]) -> Void = { _ in }
    ) async throws -> RawConnection.Response {
        var head = S3RequestHead(
            method: "PUT", target: target,
            headers: S3Headers([
                ("host", "localhost"), ("content-encoding", "aws-chunked"),
                ("x-amz-decoded-content-length", "\(body.count)"),
            ]))
        if let trailer { head.headers.append("x-amz-trailer", trailer.0) }
        let signing = fixture.signer.sign(&head, payload: mode, now: SystemClocks().wall)
        var encoder = ChunkedBodyEncoder(mode: try PayloadMode(mode), signing: signing)
        var framed: [UInt8] = []
        for start in stride(from: 0, to: body.count, by: 65536) {
            framed += encoder.chunk(Array(body[start..<min(start + 65536, body.count)]))
        }
        framed += encoder.end(trailers: trailer.map { [(name: $0.0, value: $0.1)] } ?? [])
        damage(&framed)
        let connection = try await RawConnection.open(fixture.port)
        try await connection.send(GatewayFixture.bytes(head, body: framed))
        return try await connection.response()
    }

    @Test(arguments: ChecksumAlgorithm.allCases)
    func `every body framing works with every checksum`(algorithm: ChecksumAlgorithm) async throws {
        try await GatewayFixture.with { fixture in
            _ = try await fixture.send("PUT", "/bucket")
            let sum = ChecksumHasher.of(body, algorithm).text
            for mode in [
                "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER", "STREAMING-UNSIGNED-PAYLOAD-TRAILER",
            ] {
                let response = try await put(
                    fixture, "/bucket/k", mode: mode, trailer: (algorithm.headerName, sum))
                #expect(response.status == 200 && response[algorithm.headerName] == sum, "\(mode)")
            }
            let get = try await fixture.send(
                "GET", "/bucket/k", [("x-amz-checksum-mode", "ENABLED")])
            #expect(get.body == body && get[algorithm.headerName] == sum)
            #expect(get["x-amz-checksum-type"] == "FULL_OBJECT")
            #expect(get["content-encoding"] == nil)
            let plain = try await fixture.send("GET", "/bucket/k")
            #expect(plain[algorithm.headerName] == nil)
            let wrong = try await put(
                fixture, "/bucket/wrong", mode: "STREAMING-UNSIGNED-PAYLOAD-TRAILER",
                trailer: (algorithm.headerName, ChecksumHasher.of([1], algorithm).text))
            #expect(wrong.status == 400 && wrong.code == "BadDigest")
            #expect(try await fixture.send("HEAD", "/bucket/wrong").status == 404)
        }
    }

    @Test func `signed chunks are accepted, and refused if corrupted or truncated`() async throws {
        try await GatewayFixture.with { fixture in
            _ = try await fixture.send("PUT", "/bucket")
            let mode = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"
            #expect(try await put(fixture, "/bucket/k", mode: mode).status == 200)
            #expect(try await fixture.send("GET", "/bucket/k").body == body)
            let flipped = try await put(fixture, "/bucket/bad", mode: mode) { $0[70000] ^= 1 }
            #expect(flipped.status == 403 && flipped.code == "SignatureDoesNotMatch")
            let cut = try await put(fixture, "/bucket/bad", mode: mode) { $0.removeLast(2000) }
            #expect(cut.status == 400 && cut.code == "IncompleteBody")
            #expect(try await fixture.send("HEAD", "/bucket/bad").status == 404)
        }
    }

    @Test func `presigned requests are served`() async throws {
        try await GatewayFixture.with { fixture in
            _ = try await fixture.send("PUT", "/bucket")
            func send(
                _ method: String, seconds: Int = 60, ago: Int64 = 0, body: [UInt8] = []
            ) async throws -> RawConnection.Response {
                var head = S3RequestHead(
                    method: method, target: "/bucket/a%2Bb%20c",
                    headers: S3Headers([("host", "localhost")]))
                let now = SystemClocks().wall.milliseconds - ago * 1000
                fixture.signer.presign(&head, seconds: seconds, now: WallTime(milliseconds: now))
                let connection = try await RawConnection.open(fixture.port)
                try await connection.send(GatewayFixture.bytes(head, body: body))
                return try await connection.response(to: method)
            }
            #expect(try await send("PUT", body: body).status == 200)
            #expect(try await send("GET").body == body)
            #expect(try await send("HEAD").status == 200)
            let late = try await send("GET", ago: 100)
            #expect(late.status == 403 && late.text.contains("Request has expired"))
            #expect(try await fixture.send("GET", "/bucket/a+b%20c").body == body)
        }
    }

    @Test func `a presigned URL's query parameters act like the corresponding headers`()
        async throws
    {
        try await GatewayFixture.with { fixture in
            _ = try await fixture.send("PUT", "/bucket")
            func put(
                _ target: String, _ headers: [(String, String)] = [], body: [UInt8] = [1, 2]
            ) async throws -> RawConnection.Response {
                var head = S3RequestHead(
                    method: "PUT", target: target,
                    headers: S3Headers([("host", "localhost")] + headers))
                fixture.signer.presign(&head, seconds: 60, now: SystemClocks().wall)
                let connection = try await RawConnection.open(fixture.port)
                try await connection.send(GatewayFixture.bytes(head, body: body))
                return try await connection.response()
            }
            // As the SDK for JavaScript signs it: with the checksum of an empty body.
            let sum = "x-amz-checksum-crc32=AAAAAA%3D%3D&x-amz-sdk-checksum-algorithm=CRC32"
            let metadata = "x-amz-meta-colour=light+red&X-Amz-Meta-Size=2"
            #expect(try await put("/bucket/k?\(sum)&\(metadata)").status == 200)
            let copy = "x-amz-copy-source=%2Fbucket%2Fk"
            #expect(try await put("/bucket/copy?\(copy)", body: []).status == 200)
            for key in ["k", "copy"] {
                let get = try await fixture.send("GET", "/bucket/\(key)")
                #expect(get.body == [1, 2] && get["x-amz-meta-colour"] == "light red")
                #expect(get["x-amz-meta-size"] == "2")
            }
            let blue = [("x-amz-meta-colour", "blue")]
            #expect(try await put("/bucket/k?\(metadata)", blue).status == 200)
            #expect(try await fixture.send("HEAD", "/bucket/k")["x-amz-meta-colour"] == "blue")
            let long = String(repeating: "x", count: 3000)
            for (query, code) in [
                ("x-amz-storage-class=GLACIER", "NotImplemented"),
                ("x-amz-meta-a%20b=1", "InvalidArgument"),
                ("x-amz-meta-a=1%0D%0Ab", "InvalidArgument"),
                ("x-amz-meta-a=\(long)", "MetadataTooLarge"),
            ] { #expect(try await put("/bucket/k?\(query)").code == code, "\(code)") }
        }
    }

    @Test func `presigned requests of old clients read and write objects only`() async throws {
        try await GatewayFixture.with { fixture in
            _ = try await fixture.send("PUT", "/bucket")
            func send(
                _ method: String, _ path: String, adding more: String = ""
            ) async throws -> RawConnection.Response {
                var head = S3RequestHead(
                    method: method, target: path, headers: S3Headers([("host", "localhost")]))
                let root = GatewayFixture.rootKey
                head.query = SigV2Claim.presign(
                    head, accessKey: root.id, secret: root.secret,
                    expires: SystemClocks().wall.milliseconds / 1000 + 60)
                head.query += more
                let connection = try await RawConnection.open(fixture.port)
                try await connection.send(
                    GatewayFixture.bytes(head, body: method == "PUT" ? [5] : []))
                return try await connection.response(to: method)
            }
            #expect(try await send("PUT", "/bucket/k").status == 200)
            #expect(try await send("GET", "/bucket/k").body == [5])
            for (method, path) in [("GET", "/"), ("GET", "/bucket"), ("DELETE", "/bucket")] {
                #expect(try await send(method, path).code == "InvalidRequest", "\(method) \(path)")
            }
            #expect(try await send("GET", "/-/admin/v1/keys").code == "InvalidRequest")
            // What is signed is so however it is written.
            for name in ["response-content-type", "%72esponse-content-type"] {
                let response = try await send("GET", "/bucket/k", adding: "&\(name)=text/html")
                #expect(response.code == "SignatureDoesNotMatch", "\(name)")
            }
        }
    }

    @Test func `virtual hosts name buckets`() async throws {
        try await GatewayFixture.with(domain: "s3.test") { fixture in
            let host = "my.bucket.s3.test:9000"
            let made = try await fixture.send("PUT", "/", host: host)
            #expect(made.status == 200)
            #expect(try await fixture.send("PUT", "/k", body: [1], host: host).status == 200)
            #expect(try await fixture.send("GET", "/my.bucket/k").body == [1])
            #expect(try await fixture.send("GET", "/k", host: host).body == [1])
            // `-` can be no bucket, but begin a key.
            let admin = "/-/admin/v1/keys"
            #expect(try await fixture.send("PUT", admin, body: [2], host: host).status == 200)
            #expect(try await fixture.send("GET", "/my.bucket" + admin).body == [2])
            let keys = try await fixture.send("GET", admin, host: "s3.test")
            #expect(keys.text == #"{"keys":[]}"#)
        }
    }
}
