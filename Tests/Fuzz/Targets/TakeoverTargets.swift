import Core
import Foundation

@testable import MigrationJobs

let takeoverTargets = [
    FuzzTarget(name: "takeover-record", runCount: 1_000, seeds: recordSeeds, run: feedRecord)
]

private func recordSeeds() -> [[UInt8]] {
    var record = TakeoverRecord(source: "minio-volume://id")
    (record.buckets, record.activity, record.seenUntilMs) = (["photos"], [1], 2)
    return [Array((try? JSONEncoder().encode(record)) ?? Data())]
}

private func feedRecord(_ input: [UInt8]) {
    let checksum = Array((Hex.encode(CRC32C.of(input).bigEndianBytes) + "\n").utf8)
    guard let record = TakeoverRecord(encoded: checksum + input) else { return }
    check((try? TakeoverRecord(encoded: record.encoded())) == record, "it does not read back")
    check(TakeoverRecord(encoded: checksum + input + [0x20]) == nil, "a change is not detected")
}
