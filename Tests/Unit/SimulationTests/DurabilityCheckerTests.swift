import Messages
import NIOCore
import Testing
import Wire

@testable import Simulation

@Suite struct DurabilityCheckerTests {
    private func batch(_ kinds: [ProtoRaftEnvelope.OneOf_Kind], term: UInt64) -> ByteBuffer {
        var batch = ProtoRaftBatch()
        for (range, kind) in zip(UInt32(0)..., kinds) {
            batch.messages.append(
                .with {
                    $0.range = range * 100
                    $0.term = term
                    $0.kind = kind
                })
        }
        return ByteBuffer(message: batch)
    }

    /// Among the terms are those that look like the tags of heartbeats.
    @Test(arguments: [0, 1, 0x3a, 0x42, 0x3a << 7, 1 << 62] as [UInt64])
    func `a batch with a durable acknowledgement is not classified as heartbeats`(term: UInt64) {
        let beats: [ProtoRaftEnvelope.OneOf_Kind] = [
            .heartbeat(.with { $0.sentAt = 1 << 40 }), .heartbeatReply(.init()),
        ]
        #expect(DurabilityChecker.areHeartbeats(batch(beats + beats, term: term)))
        let durableAcks: [ProtoRaftEnvelope.OneOf_Kind] = [
            .voteReply(.with { $0.isGranted = true }), .appendReply(.with { $0.matched = 0x3a }),
        ]
        for durableAck in durableAcks {
            for place in 0...beats.count {
                var kinds = beats
                kinds.insert(durableAck, at: place)
                #expect(!DurabilityChecker.areHeartbeats(batch(kinds, term: term)))
            }
        }
    }

    @Test func `a truncated heartbeat is not classified as a heartbeat`() throws {
        let whole = batch([.heartbeat(.with { $0.sentAt = 1 << 40 })], term: 300)
        for length in 1..<whole.readableBytes {
            #expect(
                !DurabilityChecker.areHeartbeats(
                    try #require(whole.getSlice(at: 0, length: length))))
        }
    }
}
