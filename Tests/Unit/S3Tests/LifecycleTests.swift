import Core
import Testing

@testable import S3
@testable import S3Lifecycle

@Suite struct LifecycleTests {
    private static let day = "<Expiration><Days>1</Days></Expiration>"
    private static let tag = "<Tag><Key>k</Key><Value>v</Value></Tag>"
    private static let marker =
        "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>"
    private static let abort = """
        <AbortIncompleteMultipartUpload><DaysAfterInitiation>2</DaysAfterInitiation>\
        </AbortIncompleteMultipartUpload>
        """

    private static func keep(_ count: Int) -> String {
        """
        <NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays>\
        <NewerNoncurrentVersions>\(count)</NewerNoncurrentVersions></NoncurrentVersionExpiration>
        """
    }

    private static func sizes(_ above: Int, _ below: Int) -> String {
        """
        <ObjectSizeGreaterThan>\(above)</ObjectSizeGreaterThan>\
        <ObjectSizeLessThan>\(below)</ObjectSizeLessThan>
        """
    }

    private func parse(
        _ rules: [String], status: String = "Enabled"
    ) throws(S3Error) -> LifecycleConfiguration {
        let text = rules.map { "<Rule><Status>\(status)</Status>\($0)</Rule>" }.joined()
        return try LifecycleConfiguration(
            document: Array("<LifecycleConfiguration>\(text)</LifecycleConfiguration>".utf8))
    }

    private func time(_ text: String) throws -> WallTime { try #require(ISODate.parse(text)) }

    private func expiry(
        _ rules: [String], key: String = "a/b", size: Int64 = 5, tags: [TagSet.Tag] = [],
        state: LifecycleVersion.State = .current, day: LifecycleDay = .real
    ) throws -> LifecycleEvaluator.Due? {
        let version = LifecycleVersion(
            key: Array(key.utf8), size: size, modified: try time("2027-01-15T10:30Z"), tags: tags,
            state: state)
        return LifecycleEvaluator(try parse(rules).rules, day: day).expiry(of: version)
    }

    @Test func invalidRulesGetTheirError() {
        let (day, tag) = (Self.day, Self.tag)
        let cases: [(String, S3ErrorCode)] = [
            ("logs/\(day)", .malformedXML),
            ("<prefix>logs/</prefix>\(day)", .malformedXML),
            ("<Filter/><Prefix/>\(day)", .malformedXML),
            ("<Filter>logs/</Filter>\(day)", .malformedXML),
            ("<Filter><prefix>a</prefix></Filter>\(day)", .malformedXML),
            ("<Filter><Prefix>a</Prefix>\(tag)</Filter>\(day)", .malformedXML),
            ("<Filter><And/></Filter>\(day)", .malformedXML),
            ("<Filter/><Expiration/>", .malformedXML),
            ("<Filter/><Expiration><Days>x</Days></Expiration>", .malformedXML),
            (
                "<Filter/><Expiration><Days>1</Days><Date>2030-01-01</Date></Expiration>",
                .malformedXML
            ),
            ("<Filter/><Expiration><Days>0</Days></Expiration>", .invalidArgument),
            ("<Filter/><Expiration><Date>2030-01-01T01:00Z</Date></Expiration>", .invalidArgument),
            ("<Filter/>\(Self.keep(101))", .invalidArgument),
            ("<Prefix/>\(Self.keep(1))", .invalidRequest),
            ("<Filter/>", .invalidRequest),
            ("<Filter>\(tag)</Filter>\(Self.abort)", .invalidRequest),
            ("<Filter>\(tag)</Filter>\(Self.marker)", .invalidRequest),
            ("<Filter><And>\(tag)\(tag)</And></Filter>\(day)", .invalidRequest),
            ("<Filter><And>\(Self.sizes(5, 5))</And></Filter>\(day)", .invalidRequest),
            ("<Filter><Tag><Key/><Value/></Tag></Filter>\(day)", .invalidTag),
            ("<Filter/>\(day)<Transition><Days>1</Days></Transition>", .notImplemented),
        ]
        for (rule, code) in cases {
            #expect(#expect(throws: S3Error.self) { try parse([rule]) }?.code == code, "\(rule)")
        }
    }

    @Test func aRuleWithoutAFilterSelectsAllObjects() throws {
        #expect(try expiry([Self.day])?.time == time("2027-01-17"))
    }

    @Test func aThousandRulesRoundTrip() throws {
        let rule = "<Filter><And><Prefix>a&amp;</Prefix></And></Filter>"
        let rules = Array(repeating: rule + Self.day + Self.keep(3) + Self.abort, count: 1000)
        let configuration = try parse(rules)
        #expect(try LifecycleConfiguration(document: configuration.document) == configuration)
        #expect(throws: S3Error.self) { try parse(rules + rules.prefix(1)) }
    }

    @Test func theEarliestRuleWinsAtMidnight() throws {
        let rules = [
            "<Filter/><Expiration><Date>2030-01-01</Date></Expiration>",
            "<ID>a \"b\"</ID><Prefix>a/</Prefix><Expiration><Days>3</Days></Expiration>",
        ]
        #expect(
            try expiry(rules)?.expirationHeader
                == "expiry-date=\"Tue, 19 Jan 2027 00:00:00 GMT\", rule-id=\"a%20%22b%22\"")
        #expect(try expiry(rules, key: "b")?.time == time("2030-01-01"))
        let short = LifecycleDay(milliseconds: 7000)
        #expect(try expiry(rules, day: short)?.time == time("2027-01-15T10:30:21Z"))
        #expect(LifecycleEvaluator(try parse(rules, status: "Disabled").rules).byPrefix.isEmpty)
    }

    @Test func everyConditionMustHold() throws {
        let conditions = "<Prefix>a/</Prefix>\(Self.tag)\(Self.sizes(4, 6))"
        let rules = ["<Filter><And>\(conditions)</And></Filter>\(Self.day)"]
        let tags = [TagSet.Tag(key: "other", value: ""), TagSet.Tag(key: "k", value: "v")]
        #expect(try expiry(rules, tags: tags) != nil)
        #expect(try expiry(rules, key: "a", tags: tags) == nil)
        #expect(try expiry(rules, size: 4, tags: tags) == nil)
        #expect(try expiry(rules, size: 6, tags: tags) == nil)
        #expect(try expiry(rules, tags: [.init(key: "k", value: "V")]) == nil)
    }

    @Test func eachActionAppliesToItsOwnState() throws {
        let since = try time("2027-03-01T12:00Z")
        let rules = ["<Filter/>" + Self.marker + Self.keep(2)]
        #expect(try expiry(rules) == nil)
        #expect(try expiry(rules, state: .expiredMarker)?.time == time("2027-01-15T10:30Z"))
        #expect(try expiry(rules, state: .noncurrent(since: since, newer: 1)) == nil)
        let old = LifecycleVersion.State.noncurrent(since: since, newer: 2)
        #expect(try expiry(rules, state: old)?.time == time("2027-03-03"))
        #expect(try expiry(["<Filter/>" + Self.day], state: old) == nil)
        #expect(try expiry(["<Filter/>" + Self.day], state: .expiredMarker) != nil)
    }
}
