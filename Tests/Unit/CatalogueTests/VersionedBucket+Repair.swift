import Core
import Foundation
import Messages
import SQLite
import Testing

@testable import Catalogue

extension VersionedBucket {
    /// A repaired copy of the range, in which the table's first page was zeroed.
    func repaired(without table: String) throws -> (store: RangeStore, findings: [RepairFinding]) {
        let (damaged, new) = (store.path + ".\(table)", store.path + ".\(table).new")
        _ = try store.writeSnapshot(to: damaged)
        let root = try SQLiteConnection(path: damaged, mode: .readOnly, cacheKiB: 64)
            .integer("SELECT rootpage FROM sqlite_schema WHERE name = '\(table)'")
        let file = try FileHandle(forUpdating: URL(filePath: damaged))
        try file.seek(toOffset: UInt64(#require(root) - 1) * 4096)
        try file.write(contentsOf: Data(count: 4096))
        try file.close()
        let findings = try RangeRepair(
            of: SampleRange.range, from: damaged, into: new, buckets: [1],
            featureVersion: store.featureVersion,
            now: WallTime(milliseconds: make.time)
        ).finish(note: (1, [1]))
        return (try RangeStore.open(path: new, range: SampleRange.range), findings)
    }
}
