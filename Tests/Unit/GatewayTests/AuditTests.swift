import Core
import Foundation
import Logging
import S3
import Synchronization
import Testing

@testable import Audit
@testable import Gateway

private func head(
    _ method: String, _ target: String, _ headers: [(String, String)] = []
) -> S3RequestHead {
    S3RequestHead(method: method, target: target, headers: S3Headers(headers))
}

private func record(_ head: S3RequestHead) -> AuditRecord {
    AuditRecord(
        time: WallTime(milliseconds: 1_700_000_000_042), node: "g1", requestID: "ID",
        clientAddress: "10.0.0.1", request: AuditedRequest(head, domain: "s3.test"))
}

private func parsed(_ line: [UInt8]) throws -> [String: Any] {
    try #require(try JSONSerialization.jsonObject(with: Data(line)) as? [String: Any])
}

struct AuditRecordTests {
    @Test func `version 1 has these fields`() {
        var record = record(head("PUT", "/a%20b?x-id=PutObject", [("host", "photos.s3.test")]))
        (record.accessKey, record.isAuthenticated) = ("KEY", true)
        (record.status, record.bytesReceived, record.microseconds) = (200, 5, 12_034)
        let expected = """
            {"type":"audit","version":1,"time":"2023-11-14T22:13:20.042Z","node":"g1",\
            "requestId":"ID","accessKey":"KEY","authenticated":true,"clientAddress":"10.0.0.1",\
            "method":"PUT","operation":"PutObject","bucket":"photos","key":"a b","status":200,\
            "outcome":"success","error":null,"bytesReceived":5,"bytesSent":0,"durationMs":12.034}

            """
        #expect(record.lines.map { String(decoding: $0, as: UTF8.self) } == [expected])
    }

    @Test func `any bytes stay inside their field`() throws {
        var random = SeededRandom(seed: 1)
        let pieces: [[UInt8]] =
            ["\"", "\\", "\n", "\0", "\u{85}", "\u{2028}", "\u{E0001}", "\u{301}", "é", "a"]
            .map { Array($0.utf8) } + [[0xFF], [0xE2, 0x80]]
        for _ in 0..<500 {
            let key = (0..<8).flatMap { _ in pieces.randomElement(using: &random) ?? [] }
            var line = JSONLine(capacity: 0)
            line.add("key", key)
            let bytes = line.finished()
            #expect(try parsed(bytes)["key"] as? String == String(decoding: key, as: UTF8.self))
            let text = String(decoding: bytes.dropLast(), as: UTF8.self)
            #expect(!text.unicodeScalars.contains { $0.isInvisible })
        }
    }

    @Test func `the longest requests stay within the line limit and their reservation`() throws {
        let long = String(repeating: "%01", count: 1024)
        var copy = record(
            head("PUT", "/\(long)/\(long)", [("x-amz-copy-source", "\(long)/\(long)")]))
        copy.accessKey = String(repeating: "\u{1}", count: 5000)
        var delete = record(head("POST", "/\(long)?delete"))
        delete.objects = (1...60).map { .init(key: [UInt8](repeating: 1, count: $0 * 20)) }
        for var record in [copy, delete, record(head("PUT", "/b/\(long)\(long)"))] {
            let reserved = record.bytesMax
            record.result = .init(outcome: .failed, error: "XAmzContentSHA256Mismatch")
            (record.status, record.bytesReceived, record.isConnectionBroken) = (400, 1 << 40, true)
            #expect(record.lines.joined().count <= reserved)
            for line in record.lines {
                #expect(line.count <= AuditLimits.lineBytesMax)
                #expect(try parsed(line)["requestId"] as? String == "ID")
            }
        }
    }

    @Test(arguments: [
        ("/hold/accept-rollback", "/hold/accept-rollback", nil),
        ("/keys/DSTKA2", "/keys/{id}", "DSTKA2"),
        ("/tokens/abcdefabcdefabcd", "/tokens/{id}", "abcdefabcdefabcd"),
        ("/nodes/a%2Fb/remove?force", "/nodes/{id}/remove", "a/b"),
        ("/scrub/alpha", "/scrub/{id}", "alpha"),
        ("/future/route", "/future/route", nil),
    ])
    func `admin operations are named by their route`(
        path: String, route: String, resource: String?
    ) {
        let request = AuditedRequest(head("POST", "/-/admin/v1" + path), domain: "")
        #expect(request.operation == "Admin POST \(route)" && request.resource == resource)
        #expect(request.isForced == path.hasSuffix("?force"))
    }

    @Test(arguments: ["/-/", "/-/admin/v1/", "/-/admin/v1/A", "/-/admin/v1/keys/a/b/c"])
    func `other admin paths are not recorded`(path: String) {
        let request = AuditedRequest(head("GET", path), domain: "")
        #expect(request.operation == "Admin" && request.resource == nil && request.path == nil)
    }

    @Test(arguments: [
        ("/", "AWS4-HMAC-SHA256 Credential=KEY/20260101/r/s3/aws4_request, Signature=f0", "KEY"),
        ("/", "AWS4-HMAC-SHA256 Credential=KEY;Signature=f0", "KEY"),
        ("/", "AWS KEY:f0", "KEY"),
        ("/", "Bearer f0", nil),
        ("/?X-Amz-Credential=K%2FY/2026/r/s3/aws4_request&X-Amz-Signature=f0", "", "K/Y"),
        ("/?AWSAccessKeyId=KEY&Signature=f0", "", "KEY"),
    ])
    func `a malformed signature yields its access key and nothing more`(
        target: String, header: String, key: String?
    ) {
        let head = head("GET", target, header.isEmpty ? [] : [("authorization", header)])
        #expect(AuditedRequest.claimedAccessKey(head) == key)
    }
}

/// Takes one line at a time, after failing with each of `failures`.
private final class ScriptedSink: AuditSink {
    let batchDelay = Duration.zero
    let failures: Mutex<[AuditSinkError]>
    let written = Mutex<[UInt8]>([])

    init(failures: [AuditSinkError] = []) { self.failures = Mutex(failures) }

    func write(_ lines: ArraySlice<UInt8>) async throws(AuditSinkError) -> Int {
        if let failure = failures.withLock({ $0.popLast() }) { throw failure }
        let line = lines.prefix { $0 != 10 } + [10]
        written.withLock { $0 += line }
        return line.count
    }

    func close() async {}
}

struct AuditLogTests {
    private func log(_ sink: ScriptedSink, _ overflow: AuditLog.Overflow) -> AuditLog {
        var configuration = AuditLog.Configuration(node: "g1", bufferBytes: 100)
        configuration.overflow = overflow
        (configuration.blockTime, configuration.flushTime) = (.milliseconds(30), .seconds(60))
        let logger = Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() })
        return AuditLog(configuration, sink: sink, logger: logger)
    }

    private func line(_ bytes: Int, of byte: UInt8 = 65) -> [UInt8] {
        [UInt8](repeating: byte, count: bytes - 1) + [10]
    }

    @Test func `reserved space cannot be taken by other records`() async {
        let log = log(ScriptedSink(), .block)
        #expect(log.reserve(60))
        log.append([line(30), line(30)], reserved: 0)
        #expect(await log.waitToReserve(41) == false)
        log.append([line(40)], reserved: 0)
        log.append([line(50)], reserved: 60)
        #expect(log.statistics == .init(dropped: 2, bufferBytes: 90))
    }

    @Test func `one request at a time may exceed the buffer`() {
        var buffer = AuditBuffer(limit: 100)
        let results = [buffer.reserve(500), buffer.reserve(500), buffer.reserve(1)]
        #expect(results == [true, false, false])
    }

    @Test(arguments: [AuditLog.Overflow.drop, .block])
    func `a rejected batch is discarded only under the drop policy`(overflow: AuditLog.Overflow)
        async throws
    {
        let rejection = AuditSinkError("400", isRejection: true)
        let sink = ScriptedSink(failures: [rejection, rejection, rejection])
        let log = log(sink, overflow)
        let (first, second) = ([line(10, of: 49), line(10, of: 50)], [line(10, of: 51)])
        try await log.run {
            log.append(first, reserved: 0)
            log.append(second, reserved: 0)
        }
        let expected = overflow == .drop ? second : first + second
        #expect(sink.written.withLock { $0 } == Array(expected.joined()))
        #expect(
            log.statistics
                == .init(written: expected.count, dropped: 3 - expected.count, sinkErrors: 3))
    }

    @Test func `the flush outlasts cancellation and waits for open requests`() async {
        let sink = ScriptedSink()
        let log = log(sink, .drop)
        log.requestBegan()
        let gateway = Task { try await log.run { try await Task.sleep(for: .seconds(600)) } }
        gateway.cancel()
        try? await Task.sleep(for: .milliseconds(50))
        log.append([line(10)], reserved: 0)
        log.requestEnded()
        await #expect(throws: CancellationError.self) { try await gateway.value }
        #expect(log.statistics == .init(written: 1))
    }
}
