@testable import S3

let encryptionTargets = [
    FuzzTarget(name: "s3-encryption", runCount: 4000, seeds: encryptionSeeds, run: feedEncryption),
    FuzzTarget(name: "s3-kms", runCount: 2000, seeds: kmsSeeds, run: feedKMS),
]

@Sendable private func kmsSeeds() -> [[UInt8]] {
    ["k", "alias/k", "arn:aws:kms:k", "arn:aws:kms:r:1:key/k"].map {
        Array(($0 + "\n{\"a\": \"b\"}").utf8)
    }
}

/// A line for the key id, then a context.
private func feedKMS(_ input: [UInt8]) {
    var script = Script(input)
    if let id = try? KMSKeyID(script.line()) {
        check(id.text.utf8.allSatisfy { (0x21...0x7E).contains($0) }, "it is no header value")
        check(id.name?.contains { "/%?#".contains($0) } != true, "it leaves the transit path")
    }
    _ = try? EncryptionContext(Base64.encode(script.all()))
}

@Sendable private func encryptionSeeds() -> [[UInt8]] {
    let bytes = [UInt8](0..<32)
    let key = "AES256\n\(Base64.encode(bytes))\n\(CustomerKey(bytes)?.md5 ?? "")\n"
    let document = """
        <ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>\
        <SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault>\
        <BucketKeyEnabled>true</BucketKeyEnabled><BlockedEncryptionTypes>\
        <EncryptionType>SSE-C</EncryptionType></BlockedEncryptionTypes></Rule>\
        </ServerSideEncryptionConfiguration>
        """
    return ["\n" + key, "AES256\n\n\n\n", "aws:kms\n" + key].map { Array(($0 + document).utf8) }
}

/// Lines for the method and for the algorithm, key and MD5 of SSE-C, then a configuration.
private func feedEncryption(_ input: [UInt8]) {
    var script = Script(input)
    var headers = S3Headers()
    let names = CustomerKey.HeaderNames.object
    for name in ["x-amz-server-side-encryption"] + names.all {
        let value = script.line()
        if !value.isEmpty { headers.append(name, value) }
    }
    if let parsed = try? EncryptionHeaders(headers, of: .putObject) {
        check(parsed.hasKey == names.all.contains(where: headers.has), "a key is ignored")
        check(parsed.customerKey?.md5 == headers[names.md5]?.trimmingSpaces, "the MD5 is wrong")
    }
    guard let encryption = try? BucketEncryption(document: script.all()) else { return }
    check(
        (try? BucketEncryption(document: encryption.document)) == encryption,
        "it does not round-trip")
}
