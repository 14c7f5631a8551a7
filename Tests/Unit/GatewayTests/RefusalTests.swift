import Core
import S3
import Testing

@testable import Gateway

@Suite struct RefusalTests {
    @Test func `only the health, readiness and metrics endpoints work without a signature`()
        async throws
    {
        try await GatewayFixture.with { fixture in
            _ = try await fixture.send("PUT", "/bucket")
            for target in ["/", "/bucket", "/bucket/k", "/-/admin/v1/keys"] {
                let connection = try await RawConnection.open(fixture.port)
                try await connection.send(
                    Array("GET \(target) HTTP/1.1\r\nhost: x\r\n\r\n".utf8))
                let response = try await connection.response()
                #expect(response.status == 403 && response.code == "AccessDenied", "\(target)")
            }
            let connection = try await RawConnection.open(fixture.port)
            for (target, status) in [("/health", 200), ("/ready", 503), ("/metrics", 200)] {
                try await connection.send(
                    Array("GET \(target) HTTP/1.1\r\nhost: x\r\n\r\n".utf8))
                #expect(try await connection.response().status == status)
            }
            // A signed request means the bucket of that name.
            #expect(try await fixture.send("GET", "/health").code == "NoSuchBucket")
        }
    }

    /// What came after it was neither read nor refused, and kept in memory without limit.
    @Test(arguments: [
        "GET /health HTTP/1.1\r\nconnection: upgrade\r\nupgrade: h2c\r\nhost: x\r\n\r\n",
        "CONNECT x:1 HTTP/1.1\r\nhost: x:1\r\n\r\n",
    ])
    func `a request to upgrade the protocol gets a response, then the connection closes`(
        _ request: String
    ) async throws {
        try await GatewayFixture.with { fixture in
            let connection = try await RawConnection.open(fixture.port)
            try await connection.send(Array(request.utf8))
            let response = try await connection.response()
            #expect(response["connection"] == "close")
            #expect(await connection.isClosedByServer())
        }
    }

    @Test func `an oversized request head gets 400, and the remaining bytes are dropped`()
        async throws
    {
        try await GatewayFixture.with { fixture in
            let connection = try await RawConnection.open(fixture.port)
            let field = [UInt8](repeating: 0x61, count: 500_000)
            try await connection.send(Array("GET / HTTP/1.1\r\nhost: x\r\nx-a: ".utf8) + field)
            #expect(try await connection.response().status == 400)
            await connection.close()
        }
    }

    /// More than kernels hold: it waited until it had been idle for 75 seconds.
    @Test(.timeLimit(.minutes(1)))
    func `a client that sends an endless request head is not kept waiting`() async throws {
        try await GatewayFixture.with { fixture in
            let connection = try await RawConnection.open(fixture.port)
            let field = [UInt8](repeating: 0x61, count: 64 << 20)
            try? await connection.send(Array("GET / HTTP/1.1\r\nhost: x\r\nx-a: ".utf8) + field)
            #expect(await connection.isClosedByServer())
        }
    }

    @Test func `wrong keys and signatures are refused`() async throws {
        try await GatewayFixture.with { fixture in
            let root = GatewayFixture.rootKey
            for (id, secret, region, code) in [
                ("nobody", root.secret, "eu-test-1", "InvalidAccessKeyId"),
                (root.id, "wrong", "eu-test-1", "SignatureDoesNotMatch"),
                (root.id, root.secret, "us-east-1", "AuthorizationHeaderMalformed"),
            ] {
                let signer = SigV4Signer(accessKey: id, secret: secret, region: region)
                let response = try await fixture.send("GET", "/", signer: signer)
                #expect(response.code == code)
            }
        }
    }

    @Test func `100 Continue is sent only after the request head is accepted`() async throws {
        try await GatewayFixture.with { fixture in
            _ = try await fixture.send("PUT", "/bucket")
            let expect = [("expect", "100-continue"), ("content-length", "5")]
            let good = try await RawConnection.open(fixture.port)
            let body = Array("hello".utf8)
            let head = fixture.request(
                "PUT", "/bucket/k", expect, payload: Hex.encode(Digest.of(body, .sha256)))
            try await good.send(head)
            #expect(try await good.response().status == 100)
            try await good.send(body)
            #expect(try await good.response().status == 200)

            let wrong = SigV4Signer(accessKey: "x", secret: "y", region: "eu-test-1")
            for (target, headers, signer, code) in [
                ("/bucket/k", expect, wrong, "InvalidAccessKeyId"),
                ("/nobucket/k", expect, fixture.signer, "NoSuchBucket"),
                (
                    "/bucket/k", expect + [("x-amz-storage-class", "GLACIER")], fixture.signer,
                    "NotImplemented"
                ),
            ] {
                let connection = try await RawConnection.open(fixture.port)
                try await connection.send(
                    fixture.request(
                        "PUT", target, headers, payload: "UNSIGNED-PAYLOAD", signer: signer))
                let response = try await connection.response()
                #expect(response.code == code)
                #expect(response["connection"] == "close")
                #expect(await connection.isClosedByServer())
            }
        }
    }

    @Test func `a body that does not match its headers is not stored`() async throws {
        try await GatewayFixture.with { fixture in
            _ = try await fixture.send("PUT", "/bucket")
            let body = Array("hello".utf8)
            let cases: [([(String, String)], String?, String)] = [
                ([], Hex.encode(Digest.of([1], .sha256)), "XAmzContentSHA256Mismatch"),
                ([("content-md5", Base64.encode(Digest.of([1], .md5)))], nil, "BadDigest"),
                ([("content-md5", "nonsense")], nil, "InvalidDigest"),
                ([("x-amz-checksum-crc32", "AAAAAA==")], nil, "BadDigest"),
                ([("x-amz-checksum-crc32", "AAAA")], nil, "InvalidRequest"),
            ]
            for (headers, payload, code) in cases {
                let put = try await fixture.send(
                    "PUT", "/bucket/k", headers, body: body, payload: payload)
                #expect(put.status == 400 && put.code == code, "\(code)")
                #expect(try await fixture.send("HEAD", "/bucket/k").status == 404)
            }
        }
    }

    @Test func `nothing is stored if the client disconnects`() async throws {
        try await GatewayFixture.with { fixture in
            _ = try await fixture.send("PUT", "/bucket")
            let connection = try await RawConnection.open(fixture.port)
            let head = fixture.request(
                "PUT", "/bucket/k", [("content-length", "100000")], payload: "UNSIGNED-PAYLOAD")
            try await connection.send(head + [UInt8](repeating: 1, count: 50000))
            await connection.close()
            #expect(try await fixture.send("HEAD", "/bucket/k").status == 404)
        }
    }

    @Test func `a write that its client abandoned is not committed later`() async throws {
        try await GatewayFixture.with { fixture in
            _ = try await fixture.send("PUT", "/bucket")
            fixture.chunks.hold()
            let connection = try await RawConnection.open(fixture.port)
            let old = [UInt8](repeating: 1, count: 100_000)
            try await connection.send(fixture.request("PUT", "/bucket/k", body: old))
            try await eventually { fixture.chunks.heldCount == 3 }
            await connection.close()
            #expect(try await fixture.send("PUT", "/bucket/k", body: [2]).status == 200)
            // The copies of what will have no name go.
            try await eventually { fixture.chunks.count == 0 }
            fixture.chunks.release()
            #expect(try await fixture.send("GET", "/bucket/k").body == [2])
        }
    }

    @Test func `size limits are enforced`() async throws {
        try await GatewayFixture.with { fixture in
            _ = try await fixture.send("PUT", "/bucket")
            let long = String(repeating: "k", count: 1025)
            #expect(try await fixture.send("PUT", "/bucket/\(long)").code == "KeyTooLongError")
            let metadata = [("x-amz-meta-a", String(repeating: "x", count: 3000))]
            #expect(
                try await fixture.send("PUT", "/bucket/k", metadata).code == "MetadataTooLarge")
            let header = [("x-large", String(repeating: "x", count: 20000))]
            #expect(
                try await fixture.send("GET", "/", header).code == "RequestHeaderSectionTooLarge")
            let huge = [("content-length", "\(6 << 30)")]
            let put = try await fixture.send(
                "PUT", "/bucket/k", huge, payload: "UNSIGNED-PAYLOAD")
            #expect(put.code == "EntityTooLarge")
            let xml = [("content-length", "\(S3Limits.xmlBytesMax + 1)")]
            let delete = try await fixture.send(
                "POST", "/bucket?delete", xml, payload: "UNSIGNED-PAYLOAD")
            #expect(delete.code == "MalformedXML")
        }
    }

    @Test func `a malformed request closes only its own connection`() async throws {
        try await GatewayFixture.with { fixture in
            for text in [
                "GET / HTTP/1.1\r\nno colon here\r\n\r\n", "GET\r\n\r\n",
                "GET / HTTP/9.9\r\n\r\n", "\u{0}\u{1}\u{2}\u{3}\r\n\r\n",
            ] {
                let connection = try await RawConnection.open(fixture.port)
                try await connection.send(Array(text.utf8))
                await connection.close()
            }
            #expect(try await fixture.send("GET", "/").status == 200)
        }
    }

    @Test func `a gateway that has lost contact with the coordinators returns 503`() async throws {
        try await GatewayFixture.with { fixture in
            fixture.setFresh(false)
            let response = try await fixture.send("GET", "/")
            #expect(response.status == 503 && response.code == "ServiceUnavailable")
        }
    }

    @Test func `too many concurrent requests get SlowDown`() async throws {
        try await GatewayFixture.with(inFlightMax: 1) { fixture in
            _ = try await fixture.send("PUT", "/bucket")
            let slow = try await RawConnection.open(fixture.port)
            try await slow.send(
                fixture.request(
                    "PUT", "/bucket/k", [("content-length", "1"), ("expect", "100-continue")],
                    payload: "UNSIGNED-PAYLOAD"))
            #expect(try await slow.response().status == 100)
            let other = try await fixture.send("GET", "/")
            #expect(other.status == 503 && other.code == "SlowDown")
            try await slow.send([7])
            #expect(try await slow.response().status == 200)
            #expect(try await fixture.send("GET", "/").status == 200)
        }
    }
}
