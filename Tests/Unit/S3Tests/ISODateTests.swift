import Core
import Testing

@testable import S3

@Suite struct ISODateTests {
    @Test func `only the precise form has milliseconds`() {
        let time = WallTime(milliseconds: 1_893_456_000_042)
        #expect(ISODate.format(time) == "2030-01-01T00:00:00.000Z")
        #expect(ISODate.formatPrecise(time) == "2030-01-01T00:00:00.042Z")
        #expect(ISODate.formatPrecise(WallTime(milliseconds: -1)) == "1969-12-31T23:59:59.999Z")
    }

    @Test(arguments: [
        "2030-01", "2030-01-01", "2030-01-01T00:00Z", "2030-01-01T00:00:00+00:00",
        "2030-01-01T00:00:00+0000", "2030-01-01T00:00:00.000-0000", "2030-01-01T05:30:00+0530",
        "2029-12-31T16:00:00-08", "2029-12-31T23:30-0030", "2030-01-01t00:00:00,999z",
        "20300101T000000Z", "20300101T0100+0100",
    ]) func `all forms of the same instant parse to the same time`(text: String) {
        #expect(ISODate.parse(text)?.milliseconds == 1_893_456_000_000)
    }

    @Test(arguments: [
        "", "2030", "203001", "20300101", "2030-0101", "2030-01-", "2030-01-01T",
        "2030-01-01T00:00:00", "2030-01-01T00:00:Z", "2030-01-01T00:00:00.Z", "2030-01-01T0000Z",
        "2030-01-01T24:00Z", "2030-01-01T00:60Z", "2030-01-01T00:00+2400", "2030-01-01T00:00+0060",
        "2030-01-01T00:00+000", "2030-01-01T00:00+00:", "2030-01-01T00:00+00000",
        "2030-01-01T00:00Z+0000", "2030-01-01 00:00:00+00:00", "20300230T000000Z",
    ]) func `invalid or ambiguous text is refused`(text: String) {
        #expect(ISODate.parse(text) == nil)
    }

    @Test func `a retention keeps the milliseconds of any form`() {
        #expect(Retention.date("20300101t010000,25+01")?.milliseconds == 1_893_456_000_250)
    }
}
