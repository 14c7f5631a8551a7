import Core
import Raft
import Testing

@testable import Coordinator
@testable import RaftGroups

@Suite struct HeldRepliesTests {
    private let peer = NodeID(high: 0, low: 2)

    private func batch(_ kind: RaftMessage.Kind) -> [NodeID: [RangeMessage]] {
        let message = RaftMessage(from: NodeID(high: 0, low: 1), to: peer, term: .zero, kind: kind)
        return [peer: [RangeMessage(range: .system, message: message)]]
    }

    private func reply(round: UInt64) -> [NodeID: [RangeMessage]] {
        batch(.heartbeatReply(.init(stamp: .init(sentAt: 0, round: round))))
    }

    @Test func `only a routine reply is held, until the next tick or message`() {
        var held = HeldReplies()
        func sent(_ messages: [NodeID: [RangeMessage]], isIdle: Bool = true, isTick: Bool = false)
            -> Int
        {
            held.pass(messages, mayHold: isIdle, isTick: isTick)[peer]?.count ?? 0
        }
        #expect(sent(reply(round: 0)) == 1)
        #expect([sent(reply(round: 0)), sent([:]), sent([:], isTick: true)] == [0, 0, 1])
        #expect([sent(reply(round: 0)), sent(batch(.timeoutNow))] == [0, 2])
        #expect([sent(reply(round: 0)), sent([:], isIdle: false)] == [0, 1])
        // A read waits for this one.
        #expect(sent(reply(round: 1)) == 1)
    }
}
