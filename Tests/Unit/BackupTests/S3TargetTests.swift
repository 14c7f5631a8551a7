import HTTPTransport
import NIOCore
import S3Client
import Synchronization
import Testing

@testable import Backup

/// Answers each request by a closure, and records it.
private final class ScriptedTransport: S3Transport {
    typealias Script =
        @Sendable (OutboundRequest, _ number: Int) -> Result<OutboundResponse, TransportError>

    let requests = Mutex<[OutboundRequest]>([])
    private let script: Script

    init(_ script: @escaping Script) { self.script = script }

    var lines: [String] { requests.withLock { $0.map { "\($0.method) \($0.target)" } } }

    func send(_ request: OutboundRequest, receive: HTTPSender.Receiver?) throws -> OutboundResponse
    {
        let number = requests.withLock {
            $0.append(request)
            return $0.count
        }
        return try script(request, number).get()
    }

    func target() throws -> S3Target {
        let settings = S3TargetSettings(
            endpoint: "http://127.0.0.1:1", accessKey: "a", secretKey: "s")
        let location = BackupLocation.s3(bucket: "bucket", prefix: "p q")
        var client = try S3Client(location, .s3(settings, for: location))
        client.transport = self
        client.retryPauses = client.retryPauses.map { _ in .zero }
        return S3Target(location: location, bucket: "bucket", prefix: "p q", client: client)
    }
}

private func reply(_ status: Int, _ body: String = "") -> Result<OutboundResponse, TransportError> {
    .success(OutboundResponse(status: status, headers: ["etag": "\"e\""], body: Array(body.utf8)))
}

private func fault(_ status: Int, _ code: String) -> Result<OutboundResponse, TransportError> {
    reply(status, "<Error><Code>\(code)</Code><Message>text</Message></Error>")
}

struct S3TargetTests {
    @Test func `transient failures are retried a limited number of times`() async throws {
        let flaky = ScriptedTransport { $1 < 3 ? fault(503, "SlowDown") : reply(200) }
        try await flaky.target().write("x", [1])
        #expect(flaky.lines == Array(repeating: "PUT /bucket/p%20q/x", count: 3))
        let down = ScriptedTransport { _, _ in .failure(.unreachable("host", reason: "refused")) }
        #expect(await cause { try await down.target().write("x", [1]) } == "unreachable")
        #expect(down.lines.count == BackupLimits.requestAttemptsMax)
    }

    @Test(arguments: [
        (403, "AccessDenied", "refused"), (404, "NoSuchBucket", "refused"),
        (507, "XMinioStorageFull", "full"), (403, "QuotaExceeded", "full"),
    ])
    func `permanent failures are not retried`(status: Int, code: String, expected: String) async {
        let transport = ScriptedTransport { _, _ in fault(status, code) }
        #expect(await cause { try await transport.target().write("x", [1]) } == expected)
        #expect(transport.lines.count == 1)
    }

    @Test func `a large file is uploaded in equal parts, and an error in a 200 fails it`()
        async throws
    {
        let transport = ScriptedTransport { request, _ in
            if request.target.hasSuffix("?uploads") {
                return reply(200, "<R><UploadId>u</UploadId></R>")
            }
            return request.method == "POST" ? fault(200, "InternalError") : reply(200)
        }
        let upload = try await transport.target().create("x", bytes: 18 << 20)
        for _ in 0..<6 { try await upload.append(ByteBuffer(repeating: 1, count: 3 << 20)) }
        #expect(await cause { try await upload.finish() } == "refused")
        try await upload.abort()
        let parts = transport.requests.withLock {
            $0.filter { $0.method == "PUT" }.map(\.body.count)
        }
        #expect(parts == [8, 8, 2].map { (mebibytes: Int) in mebibytes << 20 })
        #expect(transport.lines.last == "DELETE /bucket/p%20q/x?uploadId=u")
    }

    @Test func `listings follow continuation tokens`() async throws {
        let pages = [
            "<Contents><Key>p q/f</Key><Size>5</Size></Contents><IsTruncated>true</IsTruncated>"
                + "<NextContinuationToken>t=</NextContinuationToken>",
            "<CommonPrefixes><Prefix>p q/d/</Prefix></CommonPrefixes>",
        ]
        let transport = ScriptedTransport { reply(200, "<R>\(pages[$1 - 1])</R>") }
        let listing = try await transport.target().list("")
        #expect(listing == TargetListing(files: ["f": 5], directories: ["d"]))
        #expect(transport.lines[1].hasSuffix("&continuation-token=t%3D"))
    }

    @Test func `a bucket of the cluster itself is refused`() async throws {
        let transport = ScriptedTransport { _, _ in reply(200) }
        let job = FakeSource { $0.ownsTarget = true }.job(to: try transport.target())
        #expect(await cause { _ = try await job.run() } == "sameCluster")
        #expect(transport.lines.map { $0.prefix(3) } == ["PUT", "DEL"])
    }
}
