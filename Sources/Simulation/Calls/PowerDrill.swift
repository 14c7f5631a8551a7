import Core
import Foundation
import Messages
import NIOCore
import Raft
import RaftLog

/// Looks at what a coordinator would have if its power went just as a promise leaves it: a vote,
/// or the acknowledgement of entries (Raft, figure 2: "before responding to RPCs").
///
/// A forgotten promise does harm only where a power cut, a rival and an election meet. Here none
/// of them is needed. Copies of the disks are looked at, so the node notices nothing.
final class PowerDrill {
    /// What a node has said in the last term in which it said anything.
    private struct Promise {
        var term: UInt64
        var vote: NodeID?
        var matched: UInt64 = 0
    }

    private struct Record {
        var promises: [RangeID: Promise] = [:]
        /// What the catalogue had for good when it was looked at last.
        var applied: [RangeID: UInt64] = [:]
        var nextDrill: UInt64 = 0
    }

    /// Between two drills of a node, but for votes: each reads all of its log.
    private static let pauseNanoseconds = SimulatedTime.milliseconds(3_000)

    private let time: SimulatedTime
    private let coordinators: [SimulatedNode]
    private var records: [NodeID: Record] = [:]

    init(_ time: SimulatedTime, _ nodes: [SimulatedNode]) {
        self.time = time
        coordinators = nodes.filter { $0.role == .coordinator }
    }

    /// Who is to be given the batches of Raft's messages that leave by a new connection.
    ///
    /// - Returns: `nil` unless it is between coordinators.
    func listener(from caller: String, to callee: String) -> ((ByteBuffer) -> Void)? {
        guard let node = coordinators.first(where: { $0.name == caller }),
            let peer = coordinators.first(where: { $0.name == callee })?.process?.identity.node
        else { return nil }
        return { [self, weak process = node.process] bytes in
            guard !Self.areHeartbeats(bytes), let process, process === node.process else { return }
            guard let batch: ProtoRaftBatch = bytes.decoded() else {
                return node.watch.failed("\(caller) sends \(callee) no batch of Raft's messages")
            }
            saw(batch, from: node, to: peer, &records[process.identity.node, default: Record()])
        }
    }

    /// Whether a batch is heartbeats and their answers alone, as most are: these promise nothing,
    /// and need not be decoded. By the tags of raft.proto; in doubt it is not.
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

    private func saw(
        _ batch: ProtoRaftBatch, from node: SimulatedNode, to peer: NodeID, _ record: inout Record
    ) {
        var isDue = false
        for message in batch.messages {
            let range = RangeID(rawValue: message.range)
            var promise = Promise(term: message.term)
            if let former = record.promises[range], former.term >= message.term { promise = former }
            guard promise.term == message.term else { continue }
            switch message.kind {
            case .voteReply(let reply) where reply.isGranted && !reply.isPreVote:
                promise.vote = peer
                isDue = true
            case .appendReply(let reply) where !reply.isRejected && reply.matched > promise.matched:
                promise.matched = reply.matched
                isDue = isDue || time.now >= record.nextDrill
            default: continue
            }
            record.promises[range] = promise
        }
        guard isDue, !node.isCorrupted else { return }
        record.nextDrill = time.now + Self.pauseNanoseconds
        do {
            if let loss = try loss(of: node, &record) {
                node.watch.failed("if the power went now, \(node.name) would lose \(loss)")
            }
        } catch {
            node.watch.failed("if the power went now, \(node.name) would not start: \(error)")
        }
    }

    private func loss(of node: SimulatedNode, _ record: inout Record) throws -> String? {
        let groups = try RaftLog.groups(on: node.logDisk.syncedCopy())
        for (range, promise) in record.promises.sorted(by: { $0.key < $1.key }) {
            guard let group = groups[range], group.hardState.term.rawValue >= promise.term else {
                return "term \(promise.term) of \(range)"
            }
            // A later term has its own vote, and may have replaced the entries.
            guard group.hardState.term.rawValue == promise.term else { continue }
            if let vote = promise.vote, group.hardState.votedFor != vote {
                return "its vote in term \(promise.term) of \(range)"
            }
            if group.last.index.rawValue < promise.matched {
                return "entry \(promise.matched) of \(range), which it has acknowledged"
            }
        }
        return try gap(before: groups.mapValues(\.mark.position.index.rawValue), node, &record)
    }

    /// What a log has let go of, the catalogue has.
    private func gap(
        before marks: [RangeID: UInt64], _ node: SimulatedNode, _ record: inout Record
    ) throws -> String? {
        let marks = marks.filter { $0.value > record.applied[$0.key] ?? 0 }
        guard !marks.isEmpty else { return nil }
        let (directory, copy) = (node.directory + "/catalogue", node.home + "-drill")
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
