import Core
import Testing

@testable import Migration
@testable import ObjectStore

struct ImportPlanTests {
    private func assign(_ entries: [SequencePlan.Entry]) -> [UInt64] {
        SequencePlan.assign(entries, taken: Set(entries.compactMap(\.stored)))
    }

    @Test func `planners agree regardless of which versions are already stored`() {
        let entries = [5_000, 5_000, 5_000, 4_000, 5_001, 9_000].map {
            SequencePlan.Entry(modifiedMs: $0)
        }
        let expected = assign(entries)
        for subset in 0..<1 << entries.count {
            var partial = entries
            for index in entries.indices where subset >> index & 1 == 1 {
                partial[index].stored = expected[index]
            }
            #expect(assign(partial) == expected)
        }
    }

    @Test func `only a version that is out of order moves, and never an edited one`() {
        var entries = [900, 100, 200, 300].map { SequencePlan.Entry(modifiedMs: 0, stored: $0) }
        #expect(assign(entries).dropFirst() == [100, 200, 300])
        entries[0].isPinned = true
        #expect(assign(entries)[0] == 900)
    }

    @Test func `sequences ascend and never collide, whatever is stored`() {
        var random = SeededRandom(seed: 1)
        let end = VersionID.importedSequenceEnd
        for _ in 0..<300 {
            let pool: [UInt64] = [1, 2, 3, 5, 1 << 30, 1 << 30 + 1, 1 << 50, end - 2, end - 1]
            let entries = pool.shuffled(using: &random).dropLast().map { stored in
                SequencePlan.Entry(
                    modifiedMs: [-1, 0, 1 << 30, .max][Int(random.next() % 4)],
                    stored: random.next() % 2 == 0 ? stored : nil, isPinned: random.next() % 5 == 0)
            }
            let sequences = SequencePlan.assign(entries, taken: Set(pool))
            #expect(sequences.count == entries.count)
            #expect(zip([0] + sequences, sequences + [end]).allSatisfy { $0 < $1 })
            #expect(zip(entries, sequences).allSatisfy { $0.stored == $1 || !pool.contains($1) })
        }
    }

    @Test func `guessed and hidden parts cover the object`() {
        let guesses = PartLayout.guesses(size: 17 << 20, count: 3)
        let sizes: [Int] = [8 << 20, 8 << 20, 1 << 20]
        #expect(guesses[0].map { Int($0.size) } == sizes)
        #expect(guesses.allSatisfy { $0.count == 3 && PartLayout.isValid($0, size: 17 << 20) })
        #expect(PartLayout.guesses(size: 2, count: 5).isEmpty)
        let largest = PartLayout.internalParts(size: Limits.objectBytesMax, partBytesMax: 5 << 30)
        #expect(PartLayout.isValid(largest, size: Limits.objectBytesMax))
    }
}
