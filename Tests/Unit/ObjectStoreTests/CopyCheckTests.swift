import Core
import Foundation
import Messages
import Testing

@testable import ObjectStore

struct CopyCheckTests {
    private func finding(
        _ copies: [CopyCheck.Copy], elsewhere: CopyCheck.Copy = .absent, was: ProtoDamage = .none
    ) -> ProtoFinding? {
        var random = SeededRandom(seed: 1)
        let chunk = ChunkID(high: 0, low: 0)
        return CopyCheck(
            .with { ($0.damage.damage, $0.damage.witness) = (was, Data(chunk.bytes)) }, chunk,
            bytes: 0,
            replicas: copies.map { (NodeID.random(using: &random), $0) }, elsewhere: elsewhere
        ).finding
    }

    @Test func `a chunk is corrupt only if no node can have an intact copy`() {
        #expect(finding([.good, .absent, .unknown]) == nil)
        #expect(finding([.good, .corrupt, .corrupt])?.lacking.count == 2)
        #expect(finding([.corrupt, .absent, .undecryptable])?.damage == .corrupt)
        #expect(finding([.corrupt, .corrupt, .unknown])?.damage == ProtoDamage.none)
        #expect(finding([.corrupt], elsewhere: .unknown)?.damage == ProtoDamage.none)
        #expect(finding([.corrupt], elsewhere: .good)?.damage == ProtoDamage.none)
        #expect(finding([.good, .undecryptable])?.damage == .badCopy)
    }

    @Test func `a record is cleared only by copies that were read`() {
        #expect(finding([.good, .unknown], was: .corrupt)?.clears == .corrupt)
        #expect(finding([.absent, .unknown], was: .corrupt) == nil)
        #expect(finding([.good, .unknown], was: .badCopy) == nil)
        #expect(finding([.good, .good], was: .badCopy)?.clears == .badCopy)
    }
}
