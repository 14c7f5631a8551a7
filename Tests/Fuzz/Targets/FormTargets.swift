import Core

@testable import S3

let formTargets = [
    FuzzTarget(name: "s3-form", runCount: 6_000, seeds: formSeeds, run: feedForm),
    FuzzTarget(name: "s3-form-file", runCount: 6_000, seeds: fileSeeds, run: feedFile),
    FuzzTarget(name: "s3-form-policy", runCount: 10_000, seeds: policySeeds, run: feedPolicy),
    FuzzTarget(name: "s3-sts", runCount: 6_000, seeds: stsSeeds, run: feedSTS),
]

private let now = WallTime(milliseconds: 1_800_000_000_000)
private let contentType = "multipart/form-data; boundary=b1"

private func body(_ fields: [(String, String)], file: [UInt8]) -> [UInt8] {
    let start = "--b1\r\nContent-Disposition: form-data; name="
    let leading = fields.map { "\(start)\"\($0.0)\"\r\n\r\n\($0.1)\r\n" }.joined()
    return Array("\(leading)\(start)file; filename=\"a\\b.txt\"\r\n\r\n".utf8) + file
        + Array("\r\n\(start)submit\r\n\r\nSend\r\n--b1--\r\n".utf8)
}

private struct Upload: Equatable {
    var form: PostForm?
    var file: [UInt8] = []
}

private func decode(_ pieces: [ArraySlice<UInt8>], contentType: String) throws -> Upload {
    var decoder = try FormDecoder(contentType: contentType)
    var upload = Upload()
    for piece in pieces {
        piece.withUnsafeBytes { decoder.append($0) }
        if upload.form == nil { upload.form = try decoder.form() }
        while upload.form != nil, let bytes = try decoder.fileBytes() { upload.file += bytes }
    }
    try decoder.finish()
    check(decoder.fileSize == upload.file.count, "the file's size is miscounted")
    return upload
}

@Sendable private func formSeeds() -> [[UInt8]] {
    let policy = ("policy", Base64.encode(policySeeds()[0]))
    let forms = [
        [("key", "up/${filename}"), ("acl", "private"), ("x-amz-meta-a", "1"), ("x-ignore-a", "")],
        [("key", "k"), ("AWSAccessKeyId", "K"), ("signature", "s"), policy],
        [("key", "k"), ("redirect", "https://a.example/b?c#d"), ("Content-Type", "a/b")],
        [
            ("key", "k"), ("x-amz-algorithm", "AWS4-HMAC-SHA256"), ("x-amz-signature", "s"), policy,
            ("x-amz-credential", "K/20270115/r/s3/aws4_request"),
            ("x-amz-date", "20270115T080000Z"), ("success_action_status", "201"),
        ],
    ]
    return forms.map { [3] + Array("\(contentType)\n".utf8) + body($0, file: [1, 13, 10, 45]) }
}

/// How to cut it, the Content-Type as a line, then the body.
private func feedForm(_ input: [UInt8]) {
    var script = Script(input)
    let (number, type) = (script.byte(), script.line())
    let bytes = script.all()
    let upload = try? decode([bytes[...]], contentType: type)
    check(upload == (try? decode(cut(bytes, by: number), contentType: type)), "pieces differ")
    guard let form = upload?.form, let key = try? form.key() else { return }
    if let claim = try? FormClaim.parse(form) {
        check((try? claim.verify(secret: "x", region: nil, now: now)) == nil, "it is forged")
        try? FormPolicy(of: claim).check(form, bucket: "b", now: now)
    }
    let request = S3RequestHead(method: "POST", path: "/b", headers: S3Headers())
    let headers = (try? form.head(of: request, bucket: "b"))?.headers ?? S3Headers()
    let success = FormSuccess(form, url: "http://h/b", bucket: "b", key: key, etag: "\"e\"")
    let values = headers.filter { !$0.name.hasPrefix("x-amz-meta-") }.map(\.value)
    for text in values + headers.map(\.name) + [success.location] {
        check(!text.utf8.contains { $0 == 10 || $0 == 13 }, "a header has a line break")
    }
}

@Sendable private func fileSeeds() -> [[UInt8]] {
    ["", "\r\n--b", "\r\n--b1x\r\n--b1-\r\r\n", "--b1--\r\n--b1\rx"].map { [1] + Array($0.utf8) }
}

private func feedFile(_ input: [UInt8]) {
    var script = Script(input)
    let (number, file) = (script.byte(), script.all())
    let followed = file + Array("\r\n".utf8)
    let delimiters = ["--", "\r\n", " ", "\t"].map { Array("\r\n--b1\($0)".utf8) }
    let hasDelimiter = followed.indices.contains { start in
        delimiters.contains { followed[start...].starts(with: $0) }
    }
    guard !hasDelimiter else { return }
    let pieces = cut(body([("key", "k")], file: file), by: number)
    check((try? decode(pieces, contentType: contentType))?.file == file, "the file has changed")
}

@Sendable private func policySeeds() -> [[UInt8]] {
    [
        #"{"bucket": "b"}, ["starts-with", "$key", ""], ["content-length-range", 1, "10"]"#,
        #"["eq", "$Bucket", "b"], {"key": "\$k\v"}, ["starts-with", "$Content-Type", "a/"],"#,
    ].map { Array(#"{"expiration": "2030-01-31T12:00:00.000Z", "conditions": [\#($0)]}"#.utf8) }
}

private func feedPolicy(_ input: [UInt8]) {
    guard let policy = try? FormPolicy(document: input),
        let form = try? PostForm([("key", [107]), ("extra", [1])], filename: "")
    else { return }
    check(policy.size.bytesMin >= 0, "a negative size")
    guard (try? policy.check(form, bucket: "b", now: now)) != nil else { return }
    check(policy.conditions.contains { $0.field == "extra" }, "an unsigned field has passed")
}

private func token(policy: [UInt8]) -> (SessionContent, SessionToken) {
    let content = SessionContent(issued: now, expires: now, generation: 7, policy: policy)
    let salt = [UInt8](repeating: 0, count: SessionToken.saltBytes)
    return (content, SessionToken(content, parentKey: "K", parentSecret: "s", salt: salt))
}

@Sendable private func stsSeeds() -> [[UInt8]] {
    let policy = #"{"Statement":{"Effect":"Allow","Action":"s3:*","Resource":"*"}}"#
    return [
        "Action=GetSessionToken&Version=2011-06-15&DurationSeconds=900",
        "Action=AssumeRole&Version=2011-06-15&RoleSessionName=a&Policy=\(policy)",
    ].map { Array($0.utf8) } + [Base64.decode(token(policy: []).1.text) ?? []]
}

/// The input as a request's body, and as a token's bytes.
private func feedSTS(_ input: [UInt8]) {
    if let request = try? STSRequest(query: S3Query(""), body: input) {
        let (content, issued) = token(policy: request.policy)
        check(SessionToken(issued.text)?.decrypt(parentSecret: "s") == content, "no round trip")
    }
    if let read = SessionToken(Base64.encode(input)), read.decrypt(parentSecret: "s") != nil {
        check(read.text == token(policy: []).1.text, "an altered token decrypts")
    }
}
