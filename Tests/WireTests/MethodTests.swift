import Testing

@testable import Wire

@Suite struct MethodTests {
    @Test func `chunks go by the bulk lane and raft by control`() {
        #expect(MethodRule.of(.chunkWrite)?.lane == .bulk)
        #expect(MethodRule.of(.raft)?.lane == .control)
    }

    @Test(arguments: [0, 3, 56, .max] as [UInt16])
    func `a number that no method has is unknown`(number: UInt16) {
        #expect(MethodRule.of(Wire.Method(rawValue: number)) == nil)
    }
}
