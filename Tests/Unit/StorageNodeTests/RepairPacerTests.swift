import Core
import NIOCore
import Testing

@testable import StorageNode

@Suite struct RepairPacerTests {
    private let rate = 1 << 20
    private let start = 100.0

    private func isNear(_ value: Double, _ expected: Double) -> Bool {
        abs(value - expected) < 0.02
    }

    private func busyPacer() -> RepairPacer {
        var pacer = RepairPacer(bytesPerSecond: rate)
        for step in 0...40 { pacer.noteClient(now: start - 2 + Double(step) / 20) }
        return pacer
    }

    @Test func `transfers follow each other at the rate, and idle time is not saved up`() {
        var pacer = RepairPacer(bytesPerSecond: rate)
        let first = pacer.reserve(2 * rate, .other, now: start)
        let second = pacer.reserve(8 * rate, .other, now: start)
        #expect(isNear(first.end, start + 2 - RepairPacer.burstSeconds))
        #expect(second.start == first.end && isNear(second.due(0.5), first.end + 4))
        let later = pacer.reserve(rate, .other, now: 1_000)
        #expect(isNear(later.end, 1_001 - RepairPacer.burstSeconds))
    }

    @Test func `last copies wait only for each other, and delay the other transfers`() {
        var pacer = RepairPacer(bytesPerSecond: rate)
        let backlog = pacer.reserve(50 * rate, .other, now: start)
        let first = pacer.reserve(rate, .lastCopy, now: start)
        let second = pacer.reserve(rate, .lastCopy, now: start)
        #expect(first.start <= start && second.start == first.end)
        #expect(isNear(pacer.reserve(rate, .other, now: start).start, backlog.end + 2))
    }

    @Test func `client load lowers the rate, but not to zero and not for long`() {
        let pacer = busyPacer()
        #expect(pacer.allowedRate(.other, now: start) == Double(rate) / 8)
        #expect(pacer.allowedRate(.lastCopy, now: start) == Double(rate) / 2)
        #expect(pacer.allowedRate(.other, now: start + 1.2) == Double(rate))
        #expect(pacer.allowedRate(.other, now: start + 1e6) == Double(rate))
        var quiet = RepairPacer(bytesPerSecond: rate)
        quiet.noteClient(now: start)
        #expect(quiet.allowedRate(.other, now: start) > 0.9 * Double(rate))
    }

    @Test func `under client load even empty chunks take time`() {
        var pacer = busyPacer()
        let ends = (0..<1_000).map { _ in pacer.reserve(0, .other, now: start).end }
        #expect(isNear(ends[999] - ends[0], 2))
    }

    @Test func `abandoned transfers leave no debt`() {
        var pacer = RepairPacer(bytesPerSecond: rate)
        for _ in 0..<100 {
            let reservation = pacer.reserve(8 * rate, .lastCopy, now: start)
            pacer.release(reservation, now: start)
        }
        #expect(pacer.reserve(rate, .other, now: start).start < start + 0.01)
        #expect(pacer.reserve(rate, .lastCopy, now: start).start < start + 0.01)
    }

    @Test func `a peer with a short deadline is served within it`() {
        var pacer = RepairPacer(bytesPerSecond: rate)
        for _ in 0..<100 {
            #expect(pacer.reserve(8 * rate, .other, now: start, within: 30).end <= start + 30)
        }
        #expect(isNear(pacer.reserve(rate, .other, now: start).start, start + 30))
    }

    @Test func `last copies have slots when all others are taken`() async {
        let slots = CopySlots()
        for _ in 0..<CopyLimits.copiesAtOnce { await slots.acquire() }
        await slots.acquire(.lastCopy)
        #expect(slots.takenCount == CopyLimits.copiesAtOnce + 1)
    }

    @Test(arguments: 0...14)
    func `the checksum is verified wherever the stream is split`(cut: Int) {
        let payload = Array<UInt8>(1...10)
        var stream = ByteBuffer(bytes: payload)
        stream.writeInteger(CRC32C.of(payload))
        func feed(_ bytes: [UInt8]) -> (payload: [UInt8], matches: Bool) {
            var checksum = ChunkChecksum(chunkBytes: payload.count, isExpected: true)
            let parts = [bytes.prefix(cut), bytes.dropFirst(cut)].flatMap {
                checksum.payload(of: ByteBuffer(bytes: $0)).readableBytesView
            }
            let sent = try? checksum.value(for: ChunkID(high: 0, low: 1))
            return (parts, sent == CRC32C.of(parts))
        }
        var bytes = Array(stream.readableBytesView)
        #expect(feed(bytes) == (payload, true))
        #expect(!feed(bytes + [0]).matches && !feed(bytes.dropLast()).matches)
        bytes[cut % bytes.count] ^= 1
        #expect(!feed(bytes).matches)
    }
}
