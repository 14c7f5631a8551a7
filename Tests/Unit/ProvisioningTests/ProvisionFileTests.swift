import Foundation
import S3
import S3Lifecycle
import Testing

@testable import NodeConfiguration
@testable import Provisioning

func readFile(_ yaml: String) throws -> ProvisionFile {
    let directory = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString)
    try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: directory) }
    try Data(yaml.utf8).write(to: directory.appending(path: "p.yaml"))
    try Data("from-a-file\r\n".utf8).write(to: directory.appending(path: "secret"))
    return try ProvisionFile(
        path: directory.path + "/p.yaml", environment: ["SECRET": "from-a-variable"])
}

@Suite struct ProvisionFileTests {
    static let mistakes: [(String, String)] = [
        ("bucket: []", "p.yaml:1: unknown field 'bucket'; did you mean buckets?"),
        ("buckets:\n- name: abc\n  versoning: on", ":3: buckets[0]: unknown field 'versoning'"),
        ("buckets:\n- name: abc\n  name: abd", "a field is given twice (name)"),
        ("buckets: [abc, abc]", "buckets[1]: the bucket abc is listed twice"),
        ("buckets: [My_Bucket]", "'My_Bucket' is not a valid bucket name"),
        ("buckets: [abc]\n---\nusers: []", ":3: has a second YAML document"),
        ("buckets: [{name: abc, owner: bob}]", "'bob' is not listed under users"),
        ("buckets: [{name: abc, lock: true, versioning: false}]", "lock: needs versioning"),
        ("buckets: [{name: abc, lock: {mode: compliance, years: 101}}]", "between 1 and 100"),
        ("buckets: [{name: abc, quota: {size: -1}}]", "quota.size: '-1' is not a size"),
        ("buckets: [{name: abc, lifecycle: [{prefix: a}]}]", "lifecycle[0]: At least one action"),
        ("buckets: [{name: abc, lifecycle: [{prefix: , expire_days: 1}]}]", "prefix: is empty"),
        ("buckets: [{name: abc, cors: [{allowed_origins: a, allowed_methods: X}]}]", "method is X"),
        ("buckets: [{name: abc, policy: {Statement: [{Effect: x}]}}]", "(Statement[0]): Effect"),
        ("buckets: [{name: abc, policy: public}]", "use anonymous: public"),
        ("users: [{name: bob}, {name: Bob}]", "the user Bob is listed twice"),
        ("users: [{name: anonymous}]", "is reserved"),
        ("users: [{name: bob, grants: [{bucket: abc, access: read, prefix: ''}]}]", "prefix must"),
        ("keys: [{access_key: abc, secret: hunter}]", "secret: is not a valid secret"),
        ("keys: [{access_key: abc, secret:hunter222}]", "keys[0]: unknown field;"),
        ("keys: [{access_key: abc, secret: abcdefgh,hunter}]", "keys[0]: unknown field;"),
        ("keys: [{access_key: abc, secret_key: hunter222}]", "did you mean secret?"),
        ("keys: [{access_key: abc, secret_env: hunter222}]", "the variable is not set"),
        ("keys: [{access_key: abc, secret_env: OTHER}]", "the variable OTHER is not set"),
        ("keys: [{access_key: abc, secret_file: absent}]", "/absent can't be read"),
        ("keys: [{access_key: abc, secret: '${SECRET}'}]", "use secret_env"),
        ("keys: [{access_key: abc, secret: !env APP_SECRET}]", "tags are not supported"),
        ("keys: [{access_key: abc, secret: hunter222, secret_env: SECRET}]", "conflicts with"),
        ("keys: [{access_key: abc, secret: hunter222, read_only: true}]", "need bucket"),
    ]

    @Test(arguments: mistakes)
    func `a mistake is reported with its location and without secrets`(yaml: String, text: String)
        throws
    {
        let error = try #require(throws: ConfigurationProblems.self) { try readFile(yaml) }
        #expect(error.description.contains(text))
        #expect(!error.description.contains("hunter"))
    }

    @Test(arguments: ["", "# none\n", "---\n", "{}", "buckets: []\nusers:\n---\n"])
    func `a file may be empty`(yaml: String) throws {
        #expect(try readFile(yaml).spec.isEmpty)
    }

    @Test func `the gateway reads the same declaration as the command`() throws {
        let file = try readFile(
            """
            buckets:
              - &base {name: 007, versioning: true, quota: {objects: 1e+06, size: none}}
              - <<: *base
                name: other
                lifecycle: [{prefix: "é\\"<", tags: {a: no}, expire_date: 2100-01-01}]
            keys:
              - {access_key: one, secret: 00001234}
              - {access_key: two, secret_file: secret}
              - {access_key: three, secret_env: SECRET}
            """)
        #expect(file.spec.keys.map(\.secret) == ["00001234", "from-a-file", "from-a-variable"])
        #expect(file.spec.buckets.map(\.name) == ["007", "other"])
        #expect(file.spec.buckets[1].quotaObjects == 1_000_000)
        let lifecycle = try #require(file.spec.buckets[1].lifecycle)
        let filter = try LifecycleConfiguration(document: lifecycle).rules[0].filter
        #expect(filter.prefix == Array("é\"<".utf8))
        #expect(filter.tags.map(\.value) == ["no"])
        var problems: [ProvisionProblem] = []
        let sent = ProvisionSpec.read(try DocumentValue(json: file.json), problems: &problems)
        #expect(sent == file.spec)
    }

    @Test func `the fingerprint does not depend on secrets`() throws {
        let prints = try [
            "one, secret: aaaaaaaa", "one, secret: bbbbbbbb", "two, secret: aaaaaaaa",
        ]
        .map { try readFile("keys: [{access_key: \($0)}]").spec.fingerprint }
        #expect(prints[0] == prints[1])
        #expect(prints[0] != prints[2])
    }

    @Test func `default buckets take Bitnami's syntax`() throws {
        var spec = ProvisionSpec()
        try spec.addDefaultBuckets("aaa, bbb:public;ccc:Download ddd:none,aaa,")
        #expect(
            spec.buckets.map(\.initialAccess) == [.denied, .objects, .objectsAndListing, .denied])
        for bad in ["aaa:public", "eee:upload", "eee:", "eee:pubic", "Eee", "e", ":public"] {
            #expect(throws: ProvisionProblem.self) { try spec.addDefaultBuckets(bad) }
        }
    }
}
