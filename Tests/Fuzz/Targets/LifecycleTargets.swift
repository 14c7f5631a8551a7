import Core

@testable import S3
@testable import S3Lifecycle

let lifecycleTargets = [
    FuzzTarget(name: "s3-lifecycle", runCount: 5000, seeds: lifecycleSeeds, run: feedLifecycle)
]

@Sendable private func lifecycleSeeds() -> [[UInt8]] {
    let rules = [
        """
        <ID>a"b</ID><Filter><And><Prefix>a/</Prefix><Tag><Key>k</Key><Value>v</Value></Tag>\
        <ObjectSizeGreaterThan>1</ObjectSizeGreaterThan><ObjectSizeLessThan>9</ObjectSizeLessThan>\
        </And></Filter><Expiration><Days>2147483647</Days></Expiration>
        """,
        """
        <Prefix>a</Prefix><Expiration><Date>2030-01-01T00:00:00Z</Date></Expiration>\
        <AbortIncompleteMultipartUpload><DaysAfterInitiation>2</DaysAfterInitiation>\
        </AbortIncompleteMultipartUpload>
        """,
        """
        <Filter/><Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker>\
        </Expiration><NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays>\
        <NewerNoncurrentVersions>2</NewerNoncurrentVersions></NoncurrentVersionExpiration>
        """,
    ].map { "<Rule><Status>Enabled</Status>\($0)</Rule>" }
    return (rules + [rules.joined()]).map {
        Array("a/key\n<LifecycleConfiguration>\($0)</LifecycleConfiguration>".utf8)
    }
}

/// A line with a key, then a configuration.
private func feedLifecycle(_ input: [UInt8]) {
    var script = Script(input)
    let key = Array(script.line().utf8)
    guard let configuration = try? LifecycleConfiguration(document: script.all()) else { return }
    let document = configuration.document
    if document.count <= LifecycleConfiguration.bytesMax {
        check(
            (try? LifecycleConfiguration(document: document)) == configuration,
            "it does not round-trip")
    }
    let all = LifecycleEvaluator(configuration.rules)
    let groups = all.byPrefix.filter { key.starts(with: $0.prefix) }
    check(groups.count <= 1, "the prefixes overlap")
    let time = WallTime(milliseconds: 1_800_000_000_000)
    let states: [LifecycleVersion.State] = [
        .current, .expiredMarker, .noncurrent(since: time, newer: 2),
    ]
    for state in states {
        let version = LifecycleVersion(
            key: key, size: 5, modified: time, tags: [.init(key: "k", value: "v")], state: state)
        let due = all.expiry(of: version)
        check(due?.time == groups.first?.evaluator.expiry(of: version)?.time, "a rule is left out")
        let header = due?.expirationHeader ?? ""
        check(header.utf8.allSatisfy { (0x20...0x7E).contains($0) }, "the header is not printable")
    }
}
