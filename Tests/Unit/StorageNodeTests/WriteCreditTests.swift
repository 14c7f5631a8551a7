import Testing

@testable import StorageNode

@Suite struct WriteCreditTests {
    @Test func `credit waits for the disk, and all of it is returned`() {
        var credit = WriteCredit()
        let credits = [
            credit.received(1, startsFlush: false), credit.flushed(),
            credit.received(2, startsFlush: true),
            credit.received(4, startsFlush: false), credit.received(8, startsFlush: true),
            credit.flushed(), credit.flushed(), credit.received(16, startsFlush: false),
        ]
        #expect(credits == [0, 1, 0, 0, 0, 0, 14, 16])
    }
}
