import Core
import Messages
import ObjectStore
import Testing

@Suite struct BucketPlacementTests {
    private let starts = (0..<UInt64(4)).map { BucketID(rawValue: $0 << 62) }

    /// The ranges, from 0, of buckets that are created in a row.
    ///
    /// - Parameter objects: By range. Each range with objects has one old bucket.
    private func ranges(of count: Int, objects: [UInt64?]) -> [Int] {
        var counts: [BucketID: UInt64] = [:]
        for (start, count) in zip(starts, objects) { counts[start] = count }
        let old = counts.filter { $0.value > 0 }.keys.map { start in
            ProtoBucket.with { $0.id = start.rawValue }
        }
        var random = Randomness.system
        var created: [BucketID] = []
        for _ in 0..<count {
            var placement = BucketPlacement(starts: starts, objectCounts: counts)
            placement.add(old, created: created, now: WallTime(milliseconds: 1 << 40))
            created.append(placement.id(using: &random))
        }
        return created.map { Int($0.rawValue >> 62) }
    }

    @Test func `a new bucket goes to the range with the fewest objects`() {
        #expect(ranges(of: 1, objects: [900, 500, 20, 700]) == [2])
    }

    @Test func `consecutively created empty buckets are spread over the ranges`() {
        #expect(ranges(of: 8, objects: [0, 0, 0, 0]).sorted() == [0, 0, 1, 1, 2, 2, 3, 3])
        #expect(ranges(of: 4, objects: [1_100, 1_000, 1_200, 1_300]) == [1, 0, 2, 3])
        #expect(!ranges(of: 6, objects: [1_000_000, 0, 0, 0]).contains(0))
    }

    @Test func `a range of unknown usage gets no bucket, unless all are unknown`() {
        #expect(ranges(of: 5, objects: [nil, 70, nil, nil]) == [1, 1, 1, 1, 1])
        #expect(Set(ranges(of: 200, objects: [nil, nil, nil, nil])).count == 4)
    }
}
