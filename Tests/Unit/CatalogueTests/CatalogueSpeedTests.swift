import Core
import Foundation
import Messages
import Testing

@testable import Catalogue

/// A benchmark for release builds, run with `DST_BENCH=1`. It prints each time beside its target.
@Suite(.enabled(if: ProcessInfo.processInfo.environment["DST_BENCH"] != nil), .serialized)
struct CatalogueSpeedTests {
    private let scratch: ScratchDirectory
    private let store: RangeStore

    init() throws {
        scratch = try ScratchDirectory()
        store = try RangeStore.open(path: scratch.file("range"), range: RangeID(rawValue: 1))
        var make = CommandMaker(seed: 2)
        _ = try store.apply(make.raiseFeatureVersion(to: FeatureVersion.current))
    }

    /// Prints the microseconds of this process's CPU time for each of `count` operations.
    private func measure(
        _ name: String, count: Int, target: Int? = nil, _ body: () throws -> Void
    ) rethrows {
        func now() -> Double {
            var time = timespec()
            clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time)
            return Double(time.tv_sec) * 1e6 + Double(time.tv_nsec) / 1e3
        }
        let start = now()
        try body()
        let each = (now() - start) / Double(count)
        let suffix = target.map { " (target: \($0) µs)" } ?? ""
        print("\(name): \(String(format: "%.2f", each)) µs\(suffix)")
    }

    private func key(_ number: Int) -> String {
        "logs/\(String(format: "%07d", number))/part.log"
    }

    /// Keys in scattered order.
    private func load(
        _ count: Int, from first: Int = 0, batch: Int, target: Int? = nil, make: inout CommandMaker
    ) throws {
        var entries: [CatalogueEntry] = []
        for number in 0..<count {
            entries.append(
                CatalogueEntry(
                    index: store.appliedIndex + UInt64(number + 1),
                    payload: try make.put(key(first + number &* 7919 % count)).serializedBytes()))
        }
        try measure("put, batch of \(batch)", count: count, target: target) {
            for start in stride(from: 0, to: count, by: batch) {
                _ = try store.apply(Array(entries[start..<min(count, start + batch)]))
            }
        }
    }

    @Test func `benchmark of small puts and gets`() throws {
        var make = CommandMaker()
        try load(10_000, batch: 1, make: &make)
        try load(20_000, batch: 16, target: 60, make: &make)
        let queries = try (0..<20_000).map { number -> [UInt8] in
            try ProtoRangeQuery.with {
                $0.getObject.bucket = 1
                $0.getObject.key = Data(key(number).utf8)
                $0.getObject.withBody = true
            }.serializedBytes()
        }
        try measure("get", count: queries.count, target: 20) {
            for query in queries { _ = try store.runQuery(query) }
        }
    }

    @Test func `benchmark of listings of a million keys`() throws {
        var make = CommandMaker()
        let count = 1_000_000
        for tenth in 0..<10 {
            // In tenths: the commands themselves take memory.
            try load(count / 10, from: tenth * count / 10, batch: 250, make: &make)
            _ = try store.checkpoint()
        }
        var listed = 0
        try measure("list, each key", count: count, target: 20) {
            var after = ""
            while true {
                let page = try store.list(after: after)
                listed += page.objects.count
                if !page.isTruncated { break }
                after = String(decoding: page.nextAfter, as: UTF8.self)
            }
        }
        #expect(listed == count)
        try measure("a page of 1,000 from the middle", count: 1, target: 30_000) {
            _ = try store.list(after: key(count / 2))
        }
        var groups = 0
        try measure("a delimiter above everything", count: 1, target: 30_000) {
            groups = try store.list(delimiter: "/").commonPrefixes.count
        }
        #expect(groups == 1)
    }
}
