import Core
import S3
import Testing

@Suite struct ObjectLockTests {
    /// 2030-01-01T00:00:00Z
    private let now = WallTime(milliseconds: 1_893_456_000_000)

    private func failure(_ body: () throws -> Any?) -> S3ErrorCode? {
        do { _ = try body() } catch { return (error as? S3Error)?.code }
        return nil
    }

    private func lock(mode: String = "", date: String = "", hold: String = "") throws
        -> ObjectLockHeaders
    {
        let fields = [("mode", mode), ("retain-until-date", date), ("legal-hold", hold)]
        return try ObjectLockHeaders(
            S3Headers(fields.map { ("x-amz-object-lock-" + $0.0, $0.1) }), now: now)
    }

    @Test(arguments: [
        ("2030-01-01T00:00:00.001Z", "2030-01-01T00:00:00.001Z", 1),
        ("2030-01-02T01:00:00+01:00", "2030-01-02T00:00:00.000Z", 1),
        ("2030-01-02T00:00:00.5Z", "2030-01-02T00:00:00.500Z", 2),
        ("2030-01-31T00:00:00.123987654-00:30", "2030-01-31T00:30:00.123Z", 31),
    ])
    func `a date keeps its milliseconds`(sent: String, stored: String, days: Int) throws {
        let retention = try #require(try lock(mode: "COMPLIANCE", date: sent).retention)
        #expect(retention.untilText == stored)
        #expect(retention.remainingDays(at: now) == days)
        #expect(try Retention.parse(document: retention.document, now: now) == retention)
    }

    @Test func `invalid headers are refused`() throws {
        let dates = [
            "", "2030-01-01T00:00:00Z", "2031-01-01", "2031-01-01T00:00:00", "2031-02-30T00:00:00Z",
            "Wed, 01 Jan 2031 00:00:00 GMT", "9999-12-31T23:59:59-01:00",
        ]
        for date in dates {
            #expect(failure { try lock(mode: "GOVERNANCE", date: date) } == .invalidArgument)
        }
        for mode in ["", "governance"] {
            let date = "2031-01-01T00:00:00Z"
            #expect(failure { try lock(mode: mode, date: date) } == .invalidArgument)
        }
        #expect(failure { try lock(hold: "true") } == .invalidArgument)
        #expect(try lock().isEmpty)
        let flag = S3Headers([("x-amz-bucket-object-lock-enabled", "yes")])
        #expect(failure { try ObjectLockHeaders.enablesLock(flag) } == .invalidArgument)
    }

    @Test func `only an empty retention asks for removal`() throws {
        func parse(_ content: String) throws -> Retention? {
            try Retention.parse(document: Array("<Retention>\(content)</Retention>".utf8), now: now)
        }
        func date(_ year: Int) -> String {
            "<RetainUntilDate>\(year)-01-01T00:00:00Z</RetainUntilDate>"
        }
        let mode = "<Mode>GOVERNANCE</Mode>"
        #expect(try parse("\n") == nil)
        for content in [mode, date(2031), "text", mode + mode + date(2031), "<Days>1</Days>"] {
            #expect(failure { try parse(content) } == .malformedXML, "\(content)")
        }
        #expect(failure { try parse(mode + date(2029)) } == .invalidArgument)
    }

    @Test(arguments: [
        ("<Days>36500</Days>", nil), ("<Years>100</Years>", nil),
        ("<Days>0</Days>", S3ErrorCode.invalidRetentionPeriod),
        ("<Days>36501</Days>", .invalidRetentionPeriod),
        ("<Years>-1</Years>", .invalidRetentionPeriod),
        ("<Years>101</Years>", .invalidRetentionPeriod), ("<Days>1.5</Days>", .malformedXML),
        ("<Days>1</Days><Years>1</Years>", .malformedXML), ("", .malformedXML),
    ])
    func `a default retention has one period`(period: String, code: S3ErrorCode?) {
        let text = """
            <ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule>\
            <DefaultRetention><Mode>COMPLIANCE</Mode>\(period)</DefaultRetention></Rule>\
            </ObjectLockConfiguration>
            """
        #expect(failure { try ObjectLockConfiguration(document: Array(text.utf8)) } == code)
    }
}
