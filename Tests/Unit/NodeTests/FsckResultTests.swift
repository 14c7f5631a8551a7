import AdminAPI
import Testing

@testable import CLI

struct FsckResultTests {
    @Test func `copies that an interrupted census had repaired are still findings`() {
        var (start, end) = (FsckProgress(), FsckProgress())
        var range = FsckProgress.Range()
        range.repairsQueued = 10
        start.ranges["r"] = range
        (range.last, range.repairsQueued) = (FsckProgress.Census(), 13)
        end.ranges["r"] = range
        var result = FsckResult()
        result.add(range, since: start.ranges["r"] ?? range)
        result.finish(end, since: start)
        #expect(!result.isClean && result.missingCopies == 3 && result.repairedCopies == 3)
    }

    @Test func `a replica or a range that was not compared is a finding`() {
        func isClean(request: UInt64, unknown: [String]?) -> Bool {
            var (start, end, last) = (FsckProgress(), FsckProgress(), FsckProgress.Comparison())
            (start.request, last.request, last.unknown) = (2, request, unknown)
            end.comparisons["r"] = last
            var result = FsckResult()
            result.finish(end, since: start)
            return result.isClean
        }
        #expect(isClean(request: 2, unknown: nil))
        #expect(!isClean(request: 2, unknown: ["c3"]))
        #expect(!isClean(request: 1, unknown: nil))
    }

    @Test func `a missing key is a finding, and not data loss`() {
        var page = DeepCheckPage()
        page.missingKey = [DamagedObject(bucket: "b", key: "k\u{1B}", damage: "missingKey")]
        var result = FsckResult()
        result.add(page)
        result.finish(FsckProgress(), since: FsckProgress())
        let text = CensusText.lines(of: result).joined()
        #expect(!result.isClean && text.contains("b/k") && text.contains("ENCRYPTION_KEY"))
        #expect(!text.contains("lost") && !text.contains("\u{1B}"))
    }
}
