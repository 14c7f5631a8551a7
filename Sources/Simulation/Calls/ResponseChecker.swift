import Core
import Foundation
import Messages
import NIOCore
import SwiftProtobuf
import Wire

/// Compares each RPC response with the node's disk at the moment when the response is sent.
///
/// Clients seldom detect a false response, because of other copies and later repairs. That takes a
/// second fault at the right time, which few runs have. This check needs only the first.
final class ResponseChecker {
    /// Checks the bytes of a response.
    typealias Check = (ByteBuffer) -> Void

    /// Reading the ledger of applied commands is slow, so fast responses are not checked. A refusal
    /// within this time came before the command was proposed.
    private static let immediateRefusalNanoseconds = SimulatedTime.milliseconds(50)
    /// A command that completes within this time has seen no change of leader.
    private static let electionNanoseconds = SimulatedTime.milliseconds(1_000)

    let nodes: [SimulatedNode]
    private lazy var nodesByName = Dictionary(uniqueKeysWithValues: nodes.map { ($0.name, $0) })
    let monitor: ClusterMonitor
    private let time: SimulatedTime
    /// By command id: the attempts that reached a coordinator and were not refused as "not
    /// executed".
    private var attempts: [Data: Int] = [:]
    /// By command id: the coordinator that held it for a while and then refused it.
    private var refusers: [Data: String] = [:]

    init(_ time: SimulatedTime, _ nodes: [SimulatedNode], _ monitor: ClusterMonitor) {
        self.time = time
        self.nodes = nodes
        self.monitor = monitor
    }

    /// Call this when the request arrives.
    ///
    /// - Returns: `nil` if the response guarantees nothing that can be checked.
    func check(for call: ObservedCall) -> Check? {
        switch call.method {
        case .propose: check(call, by: proposal)
        case .query: check(call, by: query)
        case .lookups: lookups(call)
        case .chunkWrite: check(call, by: write)
        case .chunkDelete: check(call, by: deletion)
        case .chunkList: check(call, by: list)
        case .chunkPull: check(call, by: pull)
        case .partitionPull: check(call, by: move)
        default: nil
        }
    }

    private func check<Request: Message, Reply: Message>(
        _ call: ObservedCall, by expect: (Request, SimulatedNode) -> ((Reply) -> Void)?
    ) -> Check? {
        guard let node = nodesByName[call.callee],
            let request: Request = decode(call.request, of: call),
            let verify = SimulatedFiles.withoutReadFaults({ expect(request, node) })
        else { return nil }
        return { [self] bytes in
            guard let reply: Reply = decode(bytes, of: call) else { return }
            SimulatedFiles.withoutReadFaults { verify(reply) }
        }
    }

    private func decode<Value: Message>(_ bytes: ByteBuffer, of call: ObservedCall) -> Value? {
        if let value: Value = bytes.decoded() { return value }
        monitor.failed("\(call.method) from \(call.caller) to \(call.callee) has no \(Value.self)")
        return nil
    }

    /// After a refusal, the caller may discard all that the command needs, so the ledger must not
    /// have the command when it is retried. A command reported as done must be in the ledger.
    private func proposal(
        _ request: ProtoProposeRequest, to node: SimulatedNode
    ) -> ((ProtoProposeReply) -> Void)? {
        let range = RangeID(rawValue: request.range)
        guard range != .system, let id = try? ProtoRangeCommand(serializedBytes: request.command).id
        else { return nil }
        if attempts[id] == 0, let refuser = refusers[id], isApplied(id, in: range, on: node) {
            monitor.failed("\(refuser) said that nothing was done, and \(node.name) has applied it")
        }
        attempts[id, default: 0] += 1
        let begun = time.now
        return { [self] reply in
            if reply.status == .done, time.now - begun > Self.electionNanoseconds,
                (try? ProtoRangeResult(serializedBytes: reply.result))?.failure == .some(.none),
                !isApplied(id, in: range, on: node)
            {
                monitor.failed("\(node.name) tells a command as done that it has not applied")
            }
            guard reply.status == .notLeader || reply.status == .overloaded else { return }
            attempts[id, default: 0] -= 1
            if time.now - begun > Self.immediateRefusalNanoseconds { refusers[id] = node.name }
        }
    }

    /// A batch with any response is checked as one query.
    private func lookups(_ call: ObservedCall) -> Check? {
        guard let node = nodesByName[call.callee], let batch = LookupBatch(call.request),
            let verify = query(.with { $0.range = batch.range.rawValue }, to: node)
        else { return nil }
        return { bytes in
            guard LookupBatch.items(in: bytes)?.contains(where: { !$0.isEmpty }) == true else {
                return
            }
            SimulatedFiles.withoutReadFaults { verify(.with { $0.status = .done }) }
        }
    }

    /// The responding node must have applied all that any leader had when the query arrived,
    /// whichever keys it reads.
    private func query(
        _ request: ProtoQueryRequest, to node: SimulatedNode
    ) -> ((ProtoQueryReply) -> Void)? {
        let range = RangeID(rawValue: request.range)
        let floor = monitor.lastApplied(byLeadersOf: range)
        return { [self] reply in
            guard reply.status == .done, monitor.applied[node.name]?[range] ?? 0 < floor,
                let applied = content(of: range, on: node)?.applied, applied < floor
            else { return }
            monitor.failed("\(node.name) reads \(range) at entry \(applied), a leader had \(floor)")
        }
    }

    private func isApplied(_ command: Data, in range: RangeID, on node: SimulatedNode) -> Bool {
        content(of: range, on: node)?.commands.contains(command) ?? node.isCorrupted
    }

    private func content(of range: RangeID, on node: SimulatedNode) -> RangeContent? {
        do {
            return try node.content(of: range)
        } catch {
            monitor.failed("\(range) of \(node.name) can't be read: \(error)")
            return nil
        }
    }
}
