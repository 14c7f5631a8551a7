import Core
import S3
import Testing

@testable import Replication

struct TransferTests {
    @Test func partsAreKeptUnlessS3RefusesTheirSizes() {
        let least = 5 << 20
        let kept = PartPlan.parts(size: least + 1, own: [(2, least, "a"), (7, 1, "b")])
        #expect(kept.last == PartPlan.Part(number: 7, range: least..<least + 1, etag: "b"))
        #expect(PartPlan.parts(size: 2, own: [(1, 1, "a"), (2, 1, "b")]).isEmpty)
        for size: Int in [(5 << 30) + 1, 5 << 40] {
            let parts = PartPlan.parts(size: size, own: [])
            let total = parts.map(\.range.count).reduce(0, +)
            #expect(parts.count <= 10_000 && total == size)
        }
    }

    @Test func minIOTimesRiseWithTheHistory() {
        let times: [Int64] = [1005, 1005, 1003, 1006, 1004]
        let sent = times.indices.map {
            MinIOVersion.time(times[$0], after: times[..<$0].reversed())
        }
        let fractions = ["005000", "005001", "005002", "006000", "006001"]
        #expect(sent == fractions.map { "1970-01-01T00:00:01.\($0)Z" })
    }

    @Test func minIOIDsAreStable() throws {
        let uuid = "00000000-0000-0001-0000-000000000002"
        #expect(MinIOVersion.id(of: VersionID(sequence: 1, random: 2)) == uuid)
        #expect(MinIOVersion.id(of: try #require(VersionID(anyText: uuid))) == uuid)
        #expect(MinIOVersion.id(of: .null) == "74234e98-afe7-498f-b5da-f1f36ac2d78a")
    }

    @Test func idleTimeEarnsOnlyAShortBurst() {
        var limit = BandwidthLimit(bytesPerSecond: 1000)
        let start = ContinuousClock.now
        let waits = [0, 0, 0, 60, 60].map { limit.reserve(500, at: start + .seconds($0)) }
        #expect(waits.map(\.wholeMilliseconds) == [0, 500, 1000, 0, 400])
    }

    @Test func onlyFaultsOfOneObjectAreRefusals() throws {
        let cases: [(Int, String?, Bool)] = [
            (400, "InvalidTag", true), (501, "NotImplemented", true), (413, nil, true),
            (404, nil, false), (404, "NoSuchBucket", false), (503, "SlowDown", false),
            (200, "InternalError", false), (403, "InvalidAccessKeyId", false), (307, nil, false),
        ]
        for (status, code, isRefusal) in cases {
            let body = code.map { "<Error><Code>\($0)</Code></Error>" } ?? "<html/>"
            let response = TargetResponse(
                status: status, headers: S3Headers(), body: Array(body.utf8), method: "POST")
            let error = ReplicationError(try #require(response.fault), needing: "")
            #expect((error == .refused(error.reason)) == isRefusal, "\(error)")
        }
    }
}
