import Core
import ErasureCoding
import NIOCore
import Placement

/// The deep check (`dstnode fsck --deep`) of one erasure-coded chunk. Parity fragments cannot be
/// verified by decryption, so the chunk is read and verified as for a GET, encoded again, and
/// compared with the fragment on each node.
struct FragmentCheck {
    /// Fetches blocks of one slot (a fragment's position) from a node, with the caller's retries.
    typealias Fetch = (_ slot: Int, _ blocks: Range<Int>, NodeID) async -> ChunkFetchReply

    private(set) var fragments: [(node: NodeID, copy: CopyCheck.Copy)]
    /// Whether the chunk as a whole can be read, from any nodes.
    private(set) var whole = CopyCheck.Copy.good
    private(set) var verifiedBytes = 0
    /// The slot that each node of `fragments` holds: the map's, unless the node reports another.
    private var slots: [Int]

    /// - Parameters:
    ///   - span: The whole chunk.
    ///   - key: `nil` checks only that the fragments agree with each other.
    ///   - formerMembers: Nodes that are no longer cluster members. Unless the map still assigns
    ///     the chunk to one, its failure to respond does not leave the result unknown.
    init(
        _ span: BlockSpan, key: [UInt8]?, _ reading: ChunkReadContext, formerMembers: Set<NodeID>,
        fetch: Fetch
    ) async {
        let nodes = reading.cluster.snapshot.place(of: span.chunk).nodes
        fragments = nodes.map { ($0, .good) }
        slots = Array(nodes.indices)
        guard let reader = try? FragmentReader(reading, span, requestsRepair: false) else {
            whole = .corrupt
            return
        }
        let layout = reader.search.layout
        let count = layout.profile.dataCount
        let step = max(1, ObjectStoreLimits.fetchBlocksMax / count) * count
        var encoder = StripeEncoder(layout)
        for first in stride(from: 0, to: span.blocks.upperBound, by: step) {
            let part = BlockSpan(
                chunk: span.chunk, chunkBytes: span.chunkBytes, key: span.key,
                firstBlock: span.firstBlock,
                blocks: (first..<first + step).clamped(to: span.blocks), skippedBytes: 0,
                takenBytes: 0)
            let transfer = reader.start(SpanAssembler(part, key: key, keepsCiphertext: true))
            guard let blocks = try? await reader.finish(transfer) else {
                let unresponsive = reader.search.unresponsive(in: reading.cluster.snapshot)
                noteUnreadable(
                    reader.search,
                    unresponsive: Set(unresponsive).subtracting(formerMembers.subtracting(nodes)))
                return
            }
            let expected = encoder.encode(blocks)
            for index in fragments.indices where fragments[index].copy == .good {
                let copy = await compare(index, expected, from: first / count, fetch)
                fragments[index].copy = copy
            }
        }
    }

    /// Compares the fragment on the node at `index` with the re-encoded blocks, which are by slot.
    private mutating func compare(
        _ index: Int, _ expected: [[ByteBuffer]], from stripe: Int, _ fetch: Fetch
    ) async -> CopyCheck.Copy {
        // The second attempt is for a node that holds a different slot than the map assigns to it.
        for _ in 0..<2 where expected.indices.contains(slots[index]) {
            let blocks = expected[slots[index]]
            if blocks.isEmpty { return .good }
            let reply = await fetch(
                slots[index], stripe..<stripe + blocks.count, fragments[index].node)
            if case .otherSlot(let slot) = reply.failure {
                slots[index] = slot
                continue
            }
            if let failure = reply.failure { return CopyCheck.Copy(failure) }
            var found = reply.pieces.reduce(into: ByteBuffer()) { $0.writeImmutableBuffer($1) }
            guard blocks.allSatisfy({ found.readSlice(length: $0.readableBytes) == $0 }),
                found.readableBytes == 0
            else { return .undecryptable }
            verifiedBytes += found.readerIndex
            return .good
        }
        return .unknown
    }

    private mutating func noteUnreadable(_ search: FragmentSearch, unresponsive: Set<NodeID>) {
        let isCorrupt = search.damage == .corrupt && !search.isDeleted
        whole = !unresponsive.isEmpty ? .unknown : isCorrupt ? .corrupt : .absent
        for (index, fragment) in fragments.enumerated() {
            if let failure = search.failures[fragment.node] {
                fragments[index].copy = CopyCheck.Copy(failure)
            } else if unresponsive.contains(fragment.node) {
                fragments[index].copy = .unknown
            }
        }
    }
}
