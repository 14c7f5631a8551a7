import Core
import Testing

@testable import S3

private let now = WallTime(milliseconds: 1_800_000_000_000)

private func failure(_ body: () throws -> Void) -> S3ErrorCode? {
    do { try body() } catch { return (error as? S3Error)?.code ?? .internalError }
    return nil
}

private func form(_ fields: [(String, String)], filename: String = "") throws -> PostForm {
    try PostForm(fields.map { ($0.0, Array($0.1.utf8)) }, filename: filename)
}

@Suite struct FormDecoderTests {
    private static func part(_ parameters: String, _ content: String) -> String {
        "--XyZ\r\nContent-Disposition: form-data; \(parameters)\r\n\r\n\(content)\r\n"
    }

    private static let key = part("name=\"key\"", "${filename}")
    private static let file = part("name=file; filename=a", "data")

    @discardableResult
    private func decode(
        _ body: String, by size: Int = 1 << 16, type: String = "Multipart/Form-Data; boundary=XyZ"
    ) throws -> (key: String?, file: String) {
        var decoder = try FormDecoder(contentType: type)
        var form: PostForm?
        var file: [UInt8] = []
        let bytes = Array(body.utf8)
        for start in stride(from: 0, to: bytes.count, by: size) {
            bytes[start...].prefix(size).withUnsafeBytes { decoder.append($0) }
            if form == nil { form = try decoder.form() }
            while form != nil, let piece = try decoder.fileBytes() { file += piece }
        }
        try decoder.finish()
        return (form?["key"], String(decoding: file, as: UTF8.self))
    }

    @Test(arguments: ["", "\r\n", "--XyZ", "a\r\n--XyZa\r\n--XyZ-\r\n--Xy", "\r\r\n-"])
    func `a file is read whole wherever the body is cut`(content: String) throws {
        let body =
            "preamble\r\n" + Self.key + Self.part("name=FILE; filename=a", content)
            + Self.part("name=key", "late") + "--XyZ--"
        for size in 1...40 { #expect(try decode(body, by: size) == ("a", content)) }
    }

    @Test func `a body that is cut short is refused at any length`() {
        let body = Array((Self.key + Self.file + "--XyZ--").utf8)
        for count in 0..<body.count {
            let text = String(decoding: body.prefix(count), as: UTF8.self)
            #expect(failure { try decode(text) } == .malformedPOSTRequest)
        }
    }

    @Test(
        arguments: [
            (#"filename="C:\dir\a b.txt""#, "a b.txt"), (#"filename="../x;y""#, "x;y"),
            (#"filename="a\"b""#, "a\"b"), (#"filename="${filename}""#, "${filename}"),
            ("filename=x; filename*=utf-8''%C3%A9", "é"), (#"filename="dir\""#, nil), ("a=b", nil),
        ] as [(String, String?)])
    func `the last component of the file name is used`(parameter: String, key: String?) throws {
        #expect(
            try decode(Self.key + Self.part("name=file; \(parameter)", "") + "--XyZ--").key == key)
    }

    @Test func `bad bodies are refused`() {
        let (key, file, end) = (Self.key, Self.file, "--XyZ--\r\n")
        let long = String(repeating: "x", count: FormLimits.leadingBytesMax)
        let variables = Self.part("name=a", String(repeating: "${filename}", count: 100))
        let cases: [(String, S3ErrorCode)] = [
            (key + end, .incorrectNumberOfFilesInPOSTRequest),
            (key + file + file + end, .incorrectNumberOfFilesInPOSTRequest),
            (key + key + file + end, .invalidArgument),
            (long + long, .maxPostPreDataLengthExceeded),
            (Self.part("name=a", long) + file + end, .maxPostPreDataLengthExceeded),
            (
                variables + Self.part("name=file; filename=\(long.prefix(999))", "") + end,
                .maxPostPreDataLengthExceeded
            ),
            (file + end + String(repeating: long, count: 60), .maxMessageLengthExceeded),
            (Self.part("name=\(long)", "") + file + end, .malformedPOSTRequest),
            (Self.part("name=a; name=file", "") + end, .malformedPOSTRequest),
            (Self.part("filename=a", "") + end, .malformedPOSTRequest),
            (file + "--XyZ--more\r\n" + end, .malformedPOSTRequest),
            (
                Self.part("name=file\r\nContent-Transfer-Encoding: base64", "") + end,
                .notImplemented
            ),
        ]
        for (index, (body, code)) in cases.enumerated() {
            #expect(failure { try decode(body) } == code, "case \(index)")
        }
        #expect(failure { try decode("", type: "text/plain") } == .preconditionFailed)
        #expect(failure { try decode("", type: "multipart/form-data") } == .malformedPOSTRequest)
    }

    @Test func `only fields describe the object`() throws {
        let sent = S3Headers([("x-amz-acl", "public-read"), ("referer", "r"), ("expires", "0")])
        let request = S3RequestHead(method: "POST", path: "/b", headers: sent)
        func headers(_ fields: [(String, String)]) throws -> [String] {
            try form(fields).head(of: request, bucket: "b").headers.map {
                "\($0.name): \($0.value)"
            }
        }
        #expect(
            try headers([
                ("ACL", "private"), ("x-amz-meta-a", "1"), ("X-Amz-Meta-A", "2"), ("referer", "x"),
                ("Content-Type", ""), ("x-amz-security-token", "t"),
            ]) == ["x-amz-acl: private", "x-amz-meta-a: 1,2", "referer: r"])
        for fields in [
            [("acl", "private"), ("x-amz-acl", "public-read")], [("Expires", "a\r\nb: c")],
            [("x-amz-meta-a b", "")], [("bucket", "other")],
        ] {
            #expect(failure { _ = try headers(fields) } == .invalidArgument)
        }
    }

    @Test(arguments: [
        ("https://a/é?x=1#top", "https://a/%C3%A9?x=1&bucket=b&key=d%2Fa%20b&etag=%22e%22#top"),
        ("javascript:alert(1)", "http://h/b/d/a%20b"), ("http://a/\r\nb: c", "http://h/b/d/a%20b"),
    ])
    func `a redirect goes only to an HTTP URL`(target: String, location: String) throws {
        let success = FormSuccess(
            try form([("success_action_redirect", target)]), url: "http://h/b", bucket: "b",
            key: Array("d/a b".utf8), etag: "\"e\"")
        #expect(success.location == location)
    }
}

@Suite struct FormPolicyTests {
    private func policy(_ conditions: String) throws -> FormPolicy {
        let text = #"{"expiration": "2030-01-01T00:00:00Z", "conditions": [\#(conditions)]}"#
        return try FormPolicy(document: Array(text.utf8))
    }

    @Test(arguments: [
        (#"{"Key": "a"}"#, "key", "a", true), (#"{"key": "a"}"#, "key", "A", false),
        (#"{"key": "\u00e9"}"#, "key", "e\u{301}", false),
        (#"["starts-with", "$key", "\$a,]"],"#, "key", "$a,]b", true),
        (#"["starts-with", "$key", "ab"]"#, "key", "a", false),
        (#"["starts-with", "$content-type", "image/"]"#, "Content-Type", "image/a, image/b", true),
        (
            #"["starts-with", "$content-type", "image/"]"#, "Content-Type", "image/a,text/html",
            false
        ),
        (#"["starts-with", "$absent", ""]"#, "x-ignore-a", "", true),
        (#"["eq", "$absent", "a"]"#, "x-ignore-a", "", false),
        ("", "acl", "public-read", false), ("", "x-amz-checksum-crc32", "AAAAAA==", true),
        (#"{"success_action_status": 201}"#, "success_action_status", "201", true),
    ])
    func conditions(condition: String, name: String, value: String, holds: Bool) throws {
        let (policy, form) = (
            try policy(#"{"bucket": "b"}, "# + condition), try form([(name, value)])
        )
        #expect(
            failure { try policy.check(form, bucket: "b", now: now) }
                == (holds ? nil : .accessDenied))
    }

    @Test func `a policy is bound to the URL's bucket and to its time`() throws {
        let (named, form) = (try policy(#"{"bucket": "b"}"#), try form([("bucket", "b")]))
        #expect(failure { try named.check(form, bucket: "c", now: now) } == .accessDenied)
        #expect(
            failure { try named.check(form, bucket: "b", now: named.expiration) } == .accessDenied)
        #expect(failure { try policy("").check(form, bucket: "b", now: now) } == .accessDenied)
    }

    @Test func `every size range applies`() throws {
        let size = try policy(
            #"["content-length-range", 2, 9], ["content-length-range", "0", "5"]"#
        ).size
        #expect((size.bytesMin, size.bytesMax) == (2, 5))
    }

    @Test(arguments: [
        "{}", #"{"a": "b", "c": "d"}"#, #"{"a": null}"#, #"["ends-with", "$a", ""]"#,
        #"["eq", "a", ""]"#, #"["eq", "$a", []]"#, #"["content-length-range", 2, 1]"#,
        #"["content-length-range", 0, 1.5]"#, #"["content-length-range", -1, 1]"#, "\"",
    ])
    func `a condition that cannot be evaluated is refused`(condition: String) {
        #expect(failure { _ = try policy(condition) } == .invalidPolicyDocument)
    }
}

@Suite struct SessionTokenTests {
    private let content = SessionContent(
        issued: now, expires: now, generation: .max,
        policy: [UInt8](repeating: 65, count: PolicyLimits.sessionBytesMax))

    private func token(_ content: SessionContent, salt: UInt8 = 0) -> SessionToken {
        SessionToken(
            content, parentKey: "parent/key", parentSecret: "secret",
            salt: [UInt8](repeating: salt, count: SessionToken.saltBytes))
    }

    @Test func `a token can be decrypted only with its parent's secret`() throws {
        let read = try #require(SessionToken(token(content).text))
        #expect(read.parentKey == "parent/key")
        #expect(read.decrypt(parentSecret: "secret") == content)
        #expect(read.decrypt(parentSecret: "other") == nil)
        let other = token(content, salt: 1)
        #expect(read.accessKey != other.accessKey)
        #expect(read.secret(parentSecret: "secret") != other.secret(parentSecret: "secret"))
    }

    @Test func `no byte of a token can be changed`() throws {
        let short = SessionContent(issued: now, expires: now, generation: 0, policy: [65])
        let bytes = try #require(Base64.decode(token(short).text))
        for index in bytes.indices {
            var changed = bytes
            changed[index] ^= 1
            #expect(SessionToken(Base64.encode(changed))?.decrypt(parentSecret: "secret") == nil)
            let start = Base64.encode(Array(bytes[..<index]))
            #expect(SessionToken(start)?.decrypt(parentSecret: "secret") == nil)
        }
    }
}
