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
            rules: FeatureVersion.integrity, now: WallTime(milliseconds: 1_700_000_100_000))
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
            var unnamed: Int64 = 0
            for case .unnamed(let count) in findings { unnamed += count }
            for (key, answer) in zip(sample.keys, sample.answers) {
                let found = try store.get(key).object
                if found.body == answer.object.body { continue }
                #expect(!found.hasBody && source == .nothing, "page \(page), \(key)")
                if !findings.contains(.lost(ObjectName(bucket: 1, key: Data(key.utf8)))) {
                    unnamed -= 1
                }
            }
            #expect(unnamed >= 0, "page \(page): \(findings)")
            var make = CommandMaker(seed: 2)
            for key in sample.keys.prefix(4) {
                #expect(try store.apply(make.put(key)).failure == .none)
            }
            #expect(throws: Never.self, "page \(page)") { try store.check() }
        }
    }

    @Test func `one flipped bit in a page is corrected`() throws {
        let sample = try SampleRange()
        let path = try sample.copy { for offset in [20, 8_191, 9_000] { $0[offset] ^= 8 } }
        try DamagedDatabase(path: path).correctFlippedBits()
        #expect(FileManager.default.contents(atPath: path) == Data(sample.bytes))
    }
}
