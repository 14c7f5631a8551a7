import Core
import IAM
import S3

@testable import MinIO

let minIOTargets = [
    FuzzTarget(name: "minio-archive", runCount: 1_500, seeds: { [archiveSeed] }, run: feedArchive),
    FuzzTarget(
        name: "minio-policy", runCount: 3_000, seeds: { [Array(policySeed.utf8)] },
        run: feedBucketPolicy),
    FuzzTarget(name: "minio-admin", runCount: 1_000, seeds: { adminSeeds }, run: feedAdminBody),
    FuzzTarget(
        name: "minio-encrypted", runCount: 1_000, seeds: { [[UInt8](repeating: 1, count: 80)] },
        run: feedEncryptedBody),
]

private let fileNames = [
    "policies", "users", "groups", "svcaccts", "user_mappings", "group_mappings",
    "stsuser_mappings",
]
private let policySeed =
    #"{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"AWS":["*"]},"#
    + #""Action":["s3:Get*","s3:ListBucket"],"Resource":["arn:aws:s3:::bucket/${aws:username}/*"],"#
    + #""Condition":{"StringLike":{"s3:prefix":["a*"]},"IpAddress":{"aws:SourceIp":"10.0.0.0/8"}}},"#
    + #"{"Effect":"Deny","NotAction":"s3:PutObject","NotResource":"arn:aws:s3:::bucket/?"}]}"#
private let archiveSeed = Array(
    [
        #"{"p":\#(policySeed)}"#, #"{"alice":{"secretKey":"12345678","status":"enabled"}}"#,
        #"{"g":{"status":"enabled","members":["alice"]}}"#,
        #"{"service":{"secretKey":"12345678","status":"on","parent":"alice","#
            + #""expiration":"2030-01-01T00:00:00Z","claims":{"sa-policy":"inherited-policy"}}}"#,
        #"{"alice":{"policy":"p,readwrite"}}"#, #"{"g":{"policy":"p"}}"#, "null",
    ].joined(separator: "\n").utf8)

/// Each line of the input is a file of the archive. The input also overwrites a part of that zip
/// file, since damage alone would seldom get past a checksum.
private func feedArchive(_ input: [UInt8]) {
    let files = input.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
    var bytes = zipped(zip(fileNames, files).map { ("iam-assets/\($0).json", Array($1)) })
    if let archive = try? IAMArchive(zip: bytes) {
        let target = ImportTarget(
            account: "tenant", directory: IAMDirectory(), now: WallTime(milliseconds: 0))
        let plan = try? ImportPlan(archive, target: target)
        for key in plan?.keysToCreate ?? [] {
            let id = key.record.id
            check(archive.users[id] != nil || archive.serviceAccounts[id] != nil, "a new key")
        }
    }
    var script = Script(input.suffix(6))
    let place = Int(script.number(UInt16.self)) % (bytes.count - 3)
    for (offset, byte) in script.all().enumerated() { bytes[place + offset] = byte }
    _ = try? IAMArchive(zip: bytes)
    _ = try? IAMArchive(zip: input)
}

private func feedBucketPolicy(_ input: [UInt8]) {
    for isVersioned in [false, true] {
        let result = MinIOBucketPolicy.translate(input, bucket: "bucket", isVersioned: isVersioned)
        guard let document = result.document else { continue }
        check((try? JSONValue(parsing: document, depthMax: 16)) != nil, "the result is not JSON")
    }
    guard var policy = try? AnonymousPolicy(input, bucket: "bucket") else { return }
    policy.set(.public, prefix: "a")
    let stored = try? AnonymousPolicy(policy.document, bucket: "bucket")
    check(stored?.level(prefix: "a") == .public, "anonymous access does not read back")
}

private let adminSeeds: [[UInt8]] = [
    policySeed, #"{"secretKey":"12345678","status":"enabled"}"#,
    #"{"Version":"2012-10-17","Statement":{"Effect":"Deny","Action":["admin:Create*","sts:*"]}}"#,
    #"{"group":"g","members":[],"isRemove":false}"#, #"{"policies":["readonly"],"user":"alice"}"#,
    #"{"accessKey":"job","secretKey":"12345678","expiration":"2030-01-01T00:00:00Z","#
        + #""name":"n","policy":\#(policySeed)}"#,
].map { Array($0.utf8) }

private func feedAdminBody(_ input: [UInt8]) {
    var directory = MinIODirectory(
        IAMDirectory(), keys: [:], rootName: "root", now: WallTime(milliseconds: 0))
    try? directory.putUser("alice", UserBody(input), oldSecret: nil)
    try? directory.updateMembers(MembersBody(input))
    try? directory.setPolicies(AttachmentBody(input))
    try? directory.putPolicy("policy", document: input)
    _ = try? directory.addServiceAccount(
        ServiceAccountBody(input, isUpdate: false), caller: nil, isSelfService: false)
    let policies = (try? IAMDirectory().validate(directory.change, of: UserName.builtIn)) ?? []
    let context = PolicyContext(principal: .anonymous, now: WallTime(milliseconds: 0))
    for action in AdminAction.allCases where action != .prometheus {
        let outcomes = policies.flatMap { $0.explain(.admin(action), in: context) }
        check(
            outcomes.allSatisfy { $0.isDeny || $0.mismatch != nil }, "a policy grants admin rights")
    }
    for text in [directory.userList, directory.groupList, directory.policyList] {
        check(
            (try? JSONValue(parsing: Array(text.utf8), depthMax: 64)) != nil,
            "a response is not JSON")
    }
}

private func feedEncryptedBody(_ input: [UInt8]) {
    let salt = [UInt8](repeating: 7, count: EncryptedBody.saltBytes)
    let scheme: EncryptedBody.Scheme =
        input.count.isMultiple(of: 2) ? .argon2AESGCM : .argon2ChaCha20
    let key = BodyKey(scheme, salt: salt, secret: "") { $1 }
    check((try? EncryptedBody(input).decrypted(with: key)) == nil, "a forged body is accepted")
    let bytes = (try? key.encrypt(input, nonce: Array(salt.prefix(SIOStream.nonceBytes)))) ?? []
    check((try? EncryptedBody(bytes).decrypted(with: key)) == input, "a body does not read back")
}

/// Without compression.
private func zipped(_ files: [(name: String, content: [UInt8])]) -> [UInt8] {
    func words(_ values: Int...) -> [UInt8] {
        values.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8 & 0xFF)] }
    }
    var (bytes, directory) = ([UInt8](), [UInt8]())
    for (name, content) in files {
        let (crc, size, start) = (Int(CRC32.of(content)), content.count, bytes.count)
        let fields = words(20, 0, 0, 0, 0, crc, crc >> 16, size, size >> 16, size, size >> 16)
        let tail = words(name.utf8.count, 0)
        bytes += [words(0x4B50, 0x0403), fields, tail, Array(name.utf8), content].joined()
        directory += [words(0x4B50, 0x0201, 20), fields, tail].joined()
        directory += words(0, 0, 0, 0, 0, start, start >> 16) + Array(name.utf8)
    }
    let (size, start) = (directory.count, bytes.count)
    return bytes + directory
        + words(
            0x4B50, 0x0605, 0, 0, files.count, files.count, size, size >> 16, start, start >> 16, 0)
}
