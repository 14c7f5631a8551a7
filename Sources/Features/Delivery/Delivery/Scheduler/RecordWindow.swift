import Core
import DequeModule
import Foundation
import Messages

/// The records of one queue that are in memory, by key. Pure.
///
/// It holds only the oldest records of a key and reads on past the others, so that a hot or stuck
/// key does not fill it. Those are read again when the key has none left.
struct RecordWindow {
    private var records: [Data: Deque<ProtoChangeRecord>] = [:]
    /// The key's records from this sequence on have not been loaded.
    private var skipped: [Data: UInt64] = [:]
    /// The highest sequence that was read.
    private(set) var head: UInt64 = 0
    private(set) var count = 0

    var isEmpty: Bool { count == 0 && skipped.isEmpty }

    /// The sequence to read after, if a key waits for its skipped records.
    var rereadPosition: UInt64? {
        skipped.lazy.filter { records[$0.key] == nil }.map { $0.value - 1 }.min()
    }

    func first(of key: Data) -> ProtoChangeRecord? { records[key]?.first }

    /// - Returns: The keys that had no record before, oldest first.
    mutating func load(_ page: ProtoChangePage, after position: UInt64) -> [Data] {
        let resumed = skipped.filter { $0.value > position }
        for key in resumed.keys { skipped[key] = nil }
        let keyRecordsMax = DeliveryLimits.keyRecordsMax
        var added: [Data] = []
        for record in page.records where skipped[record.key] == nil {
            guard record.sequence >= resumed[record.key] ?? head + 1 else { continue }
            let loaded = records[record.key]?.count ?? 0
            guard loaded < keyRecordsMax else {
                skipped[record.key] = record.sequence
                continue
            }
            if loaded == 0 { added.append(record.key) }
            records[record.key, default: []].append(record)
            count += 1
        }
        let end = page.records.last?.sequence ?? position
        if page.isTruncated, end < head {
            for (key, first) in resumed where skipped[key] == nil {
                skipped[key] = max(first, end + 1)
            }
        }
        head = max(head, end)
        return added
    }

    mutating func removeFirst(of key: Data) {
        guard records[key]?.popFirst() != nil else { return }
        count -= 1
        if records[key]?.isEmpty == true { records[key] = nil }
    }
}
