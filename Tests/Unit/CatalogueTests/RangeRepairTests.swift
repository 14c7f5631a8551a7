import Core
import Foundation
import Messages
import SQLite
import Testing

@testable import Catalogue

struct RangeRepairTests {
    enum Source: CaseIterable { case nothing, log, backup }

    private func repair(_ damaged: String, _ sample: SampleRange, from source: Source) throws
        -> [RepairFinding]
    {
        try SQLiteStore.remove(path: sample.scratch.file("new"))
        let repair = try RangeRepair(
            of: SampleRange.range, from: damaged, into: sample.scratch.file("new"),
            buckets: [1, 2],
            featureVersion: FeatureVersion.integrity, now: WallTime(milliseconds: 1_700_000_100_000)
        )
        if source == .backup { try repair.offer(backupAt: sample.path) }
        for command in sample.commands.reversed() where source == .log {
            try repair.offer(command: command.serializedBytes())
        }
        return try repair.finish(note: (1, [1]))
    }

    @Test(arguments: Source.allCases, [false, true])
    func `after the loss of any page, each object is right or reported`(
        source: Source, isVersioned: Bool
    ) throws {
        let sample = try SampleRange(isVersioned: isVersioned)
        for page in sample.pages {
            let findings = try repair(sample.copy(zeroing: page), sample, from: source)
            let store = try RangeStore.open(
                path: sample.scratch.file("new"), range: SampleRange.range)
            defer { store.close() }
            var unreferenced: Int64 = 0
            for case .unidentified(let count) in findings { unreferenced += count }
            for (key, response) in zip(sample.keys, sample.responses) {
                let found = try store.get(key).object
                if found.body == response.object.body { continue }
                #expect(!found.hasBody && source == .nothing, "page \(page), \(key)")
                if !findings.contains(.lost(ObjectName(bucket: 1, key: Data(key.utf8)))) {
                    unreferenced -= 1
                }
            }
            if source != .nothing {
                #expect(try store.usage().objectCount == sample.objectCount, "page \(page)")
            }
            #expect(unreferenced >= 0, "page \(page): \(findings)")
            var make = CommandMaker(seed: 2)
            for key in sample.keys.prefix(4) {
                #expect(try store.apply(make.put(key)).failure == .none)
            }
            #expect(throws: Never.self, "page \(page)") { try store.check() }
        }
    }

    @Test func `an empty bucket that may have lost its settings is reported`() throws {
        let sample = try SampleRange()
        let root = try SQLiteConnection(path: sample.path, mode: .readWrite, cacheKiB: 64)
            .integer("SELECT rootpage FROM sqlite_schema WHERE name = 'bucket_usage'")
        let findings = try repair(
            sample.copy(zeroing: Int(#require(root)) - 1), sample, from: .nothing)
        #expect(findings.contains(.bucketSettings(2, isFromBackup: false)))
    }

    @Test func `without checksums, the log corrects a chunk id and a body's row`() throws {
        let sample = try SampleRange(hasChecksums: false)
        let place = try #require(
            sample.bytes.firstRange(of: sample.responses[2].object.body.chunkIDs[0]))
        let path = try sample.copy { $0[place.upperBound - 1] ^= 1 }
        try SQLiteConnection(path: path, mode: .readWrite, cacheKiB: 64)
            .execute("UPDATE heads SET body_row = body_row + 1 WHERE etag = 'key-103'")
        #expect(try repair(path, sample, from: .log) == [])
        let store = try RangeStore.open(path: sample.scratch.file("new"), range: SampleRange.range)
        #expect(try sample.keys.map { try store.get($0) } == sample.responses)
    }

    @Test func `one flipped bit in a page is corrected`() throws {
        let sample = try SampleRange()
        let path = try sample.copy { for offset in [20, 8_191, 9_000] { $0[offset] ^= 8 } }
        try DamagedDatabase(path: path).correctFlippedBits()
        #expect(FileManager.default.contents(atPath: path) == Data(sample.bytes))
    }
}
