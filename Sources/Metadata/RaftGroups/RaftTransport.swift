import Core
import NIOCore
import Raft

/// The interface through which ``RaftHost`` sends Raft messages and snapshots to other
/// coordinators. ``WireRaftTransport`` is the production implementation.
package protocol RaftTransport: Sendable {
    /// Sends a serialized `ProtoRaftBatch` without blocking. It may be lost, duplicated or delayed.
    func send(_ batch: ByteBuffer, to node: NodeID)

    /// Sends a serialized `ProtoRaftSnapshot`, then the bytes from `next` until that returns `nil`.
    /// Returns when the receiver has stored all of them.
    func sendSnapshot(
        _ header: ByteBuffer, to node: NodeID, next: @Sendable () async throws -> ByteBuffer?
    ) async throws

    /// How many bytes of the snapshot with this header the receiver has from earlier attempts.
    func snapshotOffset(_ header: ByteBuffer, on node: NodeID) async throws -> Int
}

extension RaftTransport {
    /// Sends `messages` in order, in batches of about `batchBytesTarget`.
    func sendInBatches(_ messages: [RangeMessage], to node: NodeID) {
        var start = 0
        var bytes = 0
        for (index, message) in messages.enumerated() {
            let size = message.message.byteCount
            if index > start && bytes + size > RaftHostLimits.batchBytesTarget {
                send(RaftCodec.encode(Array(messages[start..<index])), to: node)
                start = index
                bytes = 0
            }
            bytes += size
        }
        let rest = start == 0 ? messages : Array(messages[start...])
        send(RaftCodec.encode(rest), to: node)
    }
}

extension RaftMessage {
    /// The approximate size on the wire.
    fileprivate var byteCount: Int {
        if case .append(let append) = kind {
            append.entries.reduce(64) { $0 + $1.byteCount }
        } else {
            64
        }
    }
}
