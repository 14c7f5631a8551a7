import Core
import NIOCore

/// Turns the encrypted bytes of one chunk into its fragments as they arrive. Data is passed on as
/// slices of the input, and at most one stripe of it is retained.
package struct StripeEncoder: Sendable {
    package let layout: StripeLayout
    private let code: ReedSolomon
    /// The data blocks of the incomplete stripe.
    private var blocks: [ByteBuffer] = []
    /// The bytes received so far of a last stripe that is split into K equal parts
    /// (`StripeLayout`).
    private var tail = ByteBuffer()
    private var consumedBytes = 0

    package init(_ layout: StripeLayout) {
        self.layout = layout
        code = .encoder(for: layout.profile)
    }

    /// - Parameter bytes: The next whole blocks of the chunk.
    /// - Returns: By slot, the bytes that continue each fragment.
    package mutating func encode(_ bytes: ByteBuffer) -> [[ByteBuffer]] {
        var bytes = bytes
        var fragments = [[ByteBuffer]](repeating: [], count: layout.profile.width)
        while bytes.readableBytes > 0 {
            if let stripe = layout.splitStripe, consumedBytes >= stripe * layout.stripeBytes {
                split(bytes, stripe: stripe, into: &fragments)
                break
            }
            let length = min(Limits.encryptedBlockBytes, layout.chunkBytes - consumedBytes)
            guard length > 0, let block = bytes.readSlice(length: length) else {
                preconditionFailure("the input is whole blocks of the chunk")
            }
            fragments[blocks.count].append(block)
            blocks.append(block)
            consumedBytes += length
            let absent = layout.profile.dataCount - blocks.count
            guard absent == 0 || consumedBytes == layout.chunkBytes else { continue }
            blocks += repeatElement(ByteBuffer(), count: absent)
            appendParity(to: &fragments)
        }
        return fragments
    }

    private mutating func split(
        _ bytes: ByteBuffer, stripe: Int, into fragments: inout [[ByteBuffer]]
    ) {
        consumedBytes += bytes.readableBytes
        precondition(consumedBytes <= layout.chunkBytes, "the input ends with the chunk")
        if tail.readableBytes == 0 { tail = bytes } else { tail.writeImmutableBuffer(bytes) }
        guard consumedBytes == layout.chunkBytes else { return }
        for slot in 0..<layout.profile.dataCount {
            let length = layout.blockBytes(slot: slot, stripe: stripe)
            blocks.append(tail.readSlice(length: length) ?? ByteBuffer())
            if length > 0 { fragments[slot].append(blocks[slot]) }
        }
        tail = ByteBuffer()
        appendParity(to: &fragments)
    }

    private mutating func appendParity(to fragments: inout [[ByteBuffer]]) {
        let parity = code.computed(count: blocks[0].readableBytes, from: blocks)
        for (slot, block) in zip(code.targets, parity) { fragments[slot].append(block) }
        blocks.removeAll(keepingCapacity: true)
    }

    /// All fragments of a chunk that is in memory, by slot.
    package static func fragments(of chunk: ByteBuffer, _ layout: StripeLayout) -> [ByteBuffer] {
        var encoder = StripeEncoder(layout)
        return encoder.encode(chunk).map { blocks in
            blocks.reduce(into: ByteBuffer()) { $0.writeImmutableBuffer($1) }
        }
    }
}
