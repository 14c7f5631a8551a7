import Core
import Foundation
import Messages
import NIOCore
import Raft
import RaftLog

/// Checks that a coordinator's vote or acknowledgement of entries would survive a power cut at the
/// moment when it is sent (Raft paper, figure 2: "before responding to RPCs").
///
/// A lost vote or entry does harm only if a power cut, a rival candidate and an election coincide.
/// This check needs none of them. It reads copies of the disks, so the node is not affected.
final class DurabilityChecker {
    /// What a node has acknowledged in the latest term in which it voted or acknowledged entries.
    private struct DurableAck {
        var term: UInt64
        var vote: NodeID?
        var matched: UInt64 = 0
    }

    private struct Record {
        var acks: [RangeID: DurableAck] = [:]
        /// The catalogue's durable applied index at the last check.
        var applied: [RangeID: UInt64] = [:]
        var nextCheck: UInt64 = 0
    }

    /// The interval between two checks of a node, since each reads its whole log. Votes are always
    /// checked.
    private static let pauseNanoseconds = SimulatedTime.milliseconds(3_000)

    private let time: SimulatedTime
    private let coordinators: [SimulatedNode]
    private var records: [NodeID: Record] = [:]

    init(_ time: SimulatedTime, _ nodes: [SimulatedNode]) {
        self.time = time
        coordinators = nodes.filter { $0.role == .coordinator }
    }

    /// Returns the observer for the batches of Raft messages that a new connection sends.
    ///
    /// - Returns: `nil` unless the connection is between coordinators.
    func listener(from caller: String, to callee: String) -> ((ByteBuffer) -> Void)? {
        guard let node = coordinators.first(where: { $0.name == caller }),
            let peer = coordinators.first(where: { $0.name == callee })?.process?.identity.node
        else { return nil }
        return { [self, weak process = node.process] bytes in
            guard !Self.areHeartbeats(bytes), let process, process === node.process else { return }
            guard let batch: ProtoRaftBatch = bytes.decoded() else {
                return node.monitor.failed("\(caller) sends \(callee) no batch of Raft's messages")
            }
            check(batch, from: node, to: peer, &records[process.identity.node, default: Record()])
        }
    }

    /// Whether a batch has only heartbeats and their replies, as most do. Those acknowledge nothing
    /// and need not be decoded. It goes by the field tags of raft.proto, and returns `false` if
    /// unsure.
    static func areHeartbeats(_ batch: ByteBuffer) -> Bool {
        let (envelope, range, term, heartbeat, reply): (UInt8, UInt8, UInt8, UInt8, UInt8) =
            (1 << 3 | 2, 1 << 3, 2 << 3, 7 << 3 | 2, 8 << 3 | 2)
        return batch.withUnsafeReadableBytes { bytes in
            var place = 0
            while place + 1 < bytes.count, bytes[place] == envelope, bytes[place + 1] < 0x80 {
                let end = place + 2 + Int(bytes[place + 1])
                guard end <= bytes.count else { return false }
                place += 2
                while place < end, bytes[place] == range || bytes[place] == term {
                    repeat { place += 1 } while place < end && bytes[place] >= 0x80
                    place += 1
                }
                guard place < end, bytes[place] == heartbeat || bytes[place] == reply else {
                    return false
                }
                place = end
            }
            return place == bytes.count
        }
    }

    private func check(
        _ batch: ProtoRaftBatch, from node: SimulatedNode, to peer: NodeID, _ record: inout Record
    ) {
        var isDue = false
        for message in batch.messages {
            let range = RangeID(rawValue: message.range)
            var ack = DurableAck(term: message.term)
            if let former = record.acks[range], former.term >= message.term { ack = former }
            guard ack.term == message.term else { continue }
            switch message.kind {
            case .voteReply(let reply) where reply.isGranted && !reply.isPreVote:
                ack.vote = peer
                isDue = true
            case .appendReply(let reply) where !reply.isRejected && reply.matched > ack.matched:
                ack.matched = reply.matched
                isDue = isDue || time.now >= record.nextCheck
            default: continue
            }
            record.acks[range] = ack
        }
        guard isDue, !node.isCorrupted else { return }
        record.nextCheck = time.now + Self.pauseNanoseconds
        do {
            if let loss = try loss(of: node, &record) {
                node.monitor.failed("if the power went now, \(node.name) would lose \(loss)")
            }
        } catch {
            node.monitor.failed("if the power went now, \(node.name) would not start: \(error)")
        }
    }

    private func loss(of node: SimulatedNode, _ record: inout Record) throws -> String? {
        let groups = try RaftLog.groups(on: node.logDisk.syncedCopy())
        for (range, ack) in record.acks.sorted(by: { $0.key < $1.key }) {
            guard let group = groups[range], group.hardState.term.rawValue >= ack.term else {
                return "term \(ack.term) of \(range)"
            }
            // A later term has its own vote, and may have replaced the entries.
            guard group.hardState.term.rawValue == ack.term else { continue }
            if let vote = ack.vote, group.hardState.votedFor != vote {
                return "its vote in term \(ack.term) of \(range)"
            }
            if group.last.index.rawValue < ack.matched {
                return "entry \(ack.matched) of \(range), which it has acknowledged"
            }
        }
        return try gap(before: groups.mapValues(\.mark.position.index.rawValue), node, &record)
    }

    /// Checks that the catalogue durably has every entry that the log has compacted away.
    private func gap(
        before marks: [RangeID: UInt64], _ node: SimulatedNode, _ record: inout Record
    ) throws -> String? {
        let marks = marks.filter { $0.value > record.applied[$0.key] ?? 0 }
        guard !marks.isEmpty else { return nil }
        let directory = node.directory + "/catalogue"
        let copy = node.home + "-drill"
        let allLost = try SimulatedFiles.choices(under: directory).map { _ in 0 }
        defer { try? FileManager.default.removeItem(atPath: copy) }
        try SimulatedFiles.powerCut(from: directory, to: copy, variant: allLost)
        for (range, mark) in marks.sorted(by: { $0.key < $1.key }) {
            let content = try RangeContent(range, path: "\(copy)/\(range).sqlite")
            let applied = UInt64(clamping: content?.applied ?? 0)
            if applied < mark { return "entries \(applied + 1) to \(mark) of \(range)" }
            record.applied[range] = applied
        }
        return nil
    }
}
