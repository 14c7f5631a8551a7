import Core
import Foundation
import Messages
import NIOCore
import SwiftProtobuf
import Wire

/// Compares what a node answers with what its disk holds, at the moment in which the answer leaves.
///
/// Clients seldom notice a false answer: there are other copies, and later repairs. It takes a
/// second fault at the right time, which few worlds have. Here the first one is enough.
final class AnswerChecker {
    /// Given the answer.
    typealias Check = (ByteBuffer) -> Void

    /// A look at a ledger takes long. A refusal that comes sooner was given at the door…
    private static let doorNanoseconds = SimulatedTime.milliseconds(50)
    /// …and a command that is done sooner has seen no other leader meanwhile.
    private static let electionNanoseconds = SimulatedTime.milliseconds(1_000)

    let nodes: [SimulatedNode]
    let watch: ClusterWatch
    private let time: SimulatedTime
    /// By command: how often it has reached a coordinator that did not say "nothing was done".
    private var attempts: [Data: Int] = [:]
    /// By command: who has held it for a while, and then said so.
    private var refusers: [Data: String] = [:]

    init(_ time: SimulatedTime, _ nodes: [SimulatedNode], _ watch: ClusterWatch) {
        (self.time, self.nodes, self.watch) = (time, nodes, watch)
    }

    /// To be called where the request arrives.
    ///
    /// - Returns: `nil` where the answer promises nothing that could be looked at.
    func check(for call: SeenCall) -> Check? {
        switch call.method {
        case .propose: check(call, by: proposal)
        case .query: check(call, by: query)
        case .chunkWrite: check(call, by: write)
        case .chunkDelete: check(call, by: deletion)
        case .chunkList: check(call, by: list)
        case .chunkPull: check(call, by: pull)
        case .partitionPull: check(call, by: move)
        default: nil
        }
    }

    private func check<Request: Message, Reply: Message>(
        _ call: SeenCall, by expect: (Request, SimulatedNode) -> ((Reply) -> Void)?
    ) -> Check? {
        guard let node = nodes.first(where: { $0.name == call.callee }),
            let request: Request = decode(call.request, of: call),
            let judge = SimulatedFiles.sparingReads({ expect(request, node) })
        else { return nil }
        return { [self] bytes in
            guard let reply: Reply = decode(bytes, of: call) else { return }
            SimulatedFiles.sparingReads { judge(reply) }
        }
    }

    private func decode<Value: Message>(_ bytes: ByteBuffer, of call: SeenCall) -> Value? {
        if let value: Value = bytes.decoded() { return value }
        watch.failed("\(call.method) from \(call.caller) to \(call.callee) has no \(Value.self)")
        return nil
    }

    /// Who is told that nothing was done may undo all that the command needs. So when it comes
    /// again, no ledger has it; and what is told as done is in the ledger.
    private func proposal(
        _ request: ProtoProposeRequest, to node: SimulatedNode
    ) -> ((ProtoProposeReply) -> Void)? {
        let range = RangeID(rawValue: request.range)
        guard range != .system, let id = try? ProtoRangeCommand(serializedBytes: request.command).id
        else { return nil }
        if attempts[id] == 0, let refuser = refusers[id], isApplied(id, in: range, on: node) {
            watch.failed("\(refuser) said that nothing was done, and \(node.name) has applied it")
        }
        attempts[id, default: 0] += 1
        let begun = time.now
        return { [self] reply in
            if reply.status == .done, time.now - begun > Self.electionNanoseconds,
                (try? ProtoRangeResult(serializedBytes: reply.result))?.failure == .some(.none),
                !isApplied(id, in: range, on: node)
            {
                watch.failed("\(node.name) tells a command as done that it has not applied")
            }
            guard reply.status == .notLeader || reply.status == .overloaded else { return }
            attempts[id, default: 0] -= 1
            if time.now - begun > Self.doorNanoseconds { refusers[id] = node.name }
        }
    }

    /// Who answers has applied all that any leader had when the question came, whichever keys the
    /// question is about.
    private func query(
        _ request: ProtoQueryRequest, to node: SimulatedNode
    ) -> ((ProtoQueryReply) -> Void)? {
        let range = RangeID(rawValue: request.range)
        let floor = watch.lastApplied(byLeadersOf: range)
        return { [self] reply in
            guard reply.status == .done, watch.applied[node.name]?[range] ?? 0 < floor,
                let applied = content(of: range, on: node)?.applied, applied < floor
            else { return }
            watch.failed("\(node.name) reads \(range) at entry \(applied), a leader had \(floor)")
        }
    }

    private func isApplied(_ command: Data, in range: RangeID, on node: SimulatedNode) -> Bool {
        content(of: range, on: node)?.commands.contains(command) ?? node.isCorrupted
    }

    private func content(of range: RangeID, on node: SimulatedNode) -> RangeContent? {
        do {
            return try node.content(of: range)
        } catch {
            watch.failed("\(range) of \(node.name) can't be read: \(error)")
            return nil
        }
    }
}
