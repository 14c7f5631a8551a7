import AdminAPI
import Core
import Foundation
import Messages
import ObjectStore
import S3
import Testing

@testable import Migration

@Suite struct VerifyTests {
    private func listed(_ ids: String) -> [ProtoListedVersion] {
        ids.utf8.map { id in .with { ($0.version, $0.origin.sequence) = (Data([id]), 1) } }
    }

    private func walk(
        _ histories: [KeyHistory], from cursor: SliceCursor, by slice: BucketSlice
    ) async throws -> (outcomes: [String], next: SliceCursor?) {
        var rest = histories.drop { !cursor.after.lexicographicallyPrecedes($0.key) }
        return try await slice.run(
            from: try SliceCursor(cursor.text()), keys: { rest.popFirst() },
            length: { $0.id == Data("b".utf8) ? 25 : 0 },
            step: { "\(VersionPair.text(ofID: $0.id))\($1)" })
    }

    @Test func pairsShowPresenceOrderAndLocalChanges() {
        var history = KeyHistory(key: [1], source: listed("abcde"), local: listed("excb"))
        history.overridden = [Data("e".utf8)]
        let pairs = VersionPair.all(of: history)
        func ids(_ test: (VersionPair) -> Bool) -> String {
            pairs.filter(test).map { VersionPair.text(ofID: $0.id) }.joined()
        }
        #expect(ids { $0.local == nil } == "ad")
        #expect(ids { $0.source == nil } == "x")
        #expect(ids { $0.overtakes != nil } == "c")
        #expect(ids(\.isOverridden) == "e")
    }

    @Test(arguments: [1, 2, 4, 6], [0, 1_000_000] as [UInt64])
    func slicesCoverEachStepOnce(steps: Int, milliseconds: UInt64) async throws {
        let histories = [
            KeyHistory(key: [1], source: listed("abc"), local: []),
            KeyHistory(key: [2], source: [], local: listed("d")),
        ]
        let slice = BucketSlice(
            clocks: SystemClocks(), concurrency: 2, stepsMax: steps, stepBytes: 10,
            milliseconds: milliseconds)
        var (seen, cursor) = ([String](), Optional(SliceCursor()))
        while let start = cursor, seen.count < 20 {
            let page = try await walk(histories, from: start, by: slice)
            try #require((1...(milliseconds == 0 ? 1 : steps)).contains(page.outcomes.count))
            seen += page.outcomes
            cursor = page.next
        }
        #expect(seen == ["a0..<0", "b0..<10", "b10..<20", "b20..<25", "c0..<0", "d0..<0"])
    }

    @Test func aReplacedVersionStartsAgain() async throws {
        var history = KeyHistory(key: [1], source: listed("b"), local: [])
        let slice = BucketSlice(clocks: SystemClocks(), stepsMax: 1, stepBytes: 10)
        let next = try #require(try await walk([history], from: SliceCursor(), by: slice).next)
        history.source[0].etag = "other"
        #expect(try await walk([history], from: next, by: slice).outcomes == ["b0..<10"])
    }

    @Test func aForgedCursorIsRefused() {
        var cursor = SliceCursor()
        cursor.offset = -1
        #expect(throws: S3Error.self) { try SliceCursor(cursor.text()) }
        #expect(throws: S3Error.self) { try SliceCursor("e30=") }
    }

    @Test func eachFieldIsCompared() {
        var head = ProtoObjectHead()
        head.userMetadata = [.with { ($0.name, $0.value) = ("name", "\u{E9}") }]
        head.checksum = ObjectChecksum(algorithm: .crc32, value: [1, 2, 3, 4]).proto
        head.retention.mode = .governance
        let changes: [(MigrationFinding.Kind?, (inout ProtoObjectHead) -> Void)] = [
            (.size, { $0.size = 1 }), (.etag, { $0.etag = "x" }),
            (.checksum, { $0.clearChecksum() }), (.retention, { $0.retention.untilMs = 1 }),
            (.metadata, { $0.userMetadata[0].value = "e\u{301}" }),
            (.metadata, { $0.headers = [.with { $0.name = "expires" }] }),
            (.legalHold, { $0.legalHold = .on }), (nil, { $0.legalHold = .off }),
        ]
        for (kind, change) in changes {
            var (local, comparison) = (head, VersionComparison())
            change(&local)
            comparison.compare(head: head, local)
            #expect(comparison.differences.map(\.kind) == [kind].compactMap { $0 })
        }
        var comparison = VersionComparison()
        comparison.compare(listed: .init(), .with { ($0.isMarker, $0.modifiedMs) = (true, 1) })
        comparison.compare(
            parts: [SourcePart(number: 1, size: 5)], [SourcePart(number: 2, size: 5)])
        comparison.compare(tags: [], [.with { $0.key = "empty" }])
        #expect(comparison.differences.map(\.kind) == [.type, .modified, .parts, .tags])
    }
}
