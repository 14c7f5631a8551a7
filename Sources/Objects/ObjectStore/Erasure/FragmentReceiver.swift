import Core
import NIOCore
import Synchronization

/// Receives the bytes of one fragment fetch. It passes data blocks to the `SpanAssembler` as they
/// arrive, and retains the ciphertext that reconstruction needs. Thread-safe.
final class FragmentReceiver: Sendable {
    private struct State: ~Copyable {
        var stream: BlockStream
        var stripe: Int
        /// Bytes of the block in `stripe` that have arrived.
        var offset: Int = 0
        var retained = ByteBuffer()
        var isCorrupt = false
    }

    let fetch: FragmentPlan.Fetch
    private let layout: StripeLayout
    private let assembler: SpanAssembler
    private let firstRetained: Int
    private let state: Mutex<State>

    /// - Parameter retains: Keeps all bytes for reconstruction. Otherwise only the bytes of the
    ///   split stripe are kept: a small chunk's last stripe, which is cut into K equal parts
    ///   instead of whole blocks.
    init(
        _ fetch: FragmentPlan.Fetch, _ layout: StripeLayout, into assembler: SpanAssembler,
        retains: Bool
    ) {
        self.fetch = fetch
        self.layout = layout
        self.assembler = assembler
        firstRetained = retains ? fetch.stripes.lowerBound : layout.splitStripe ?? .max
        state = Mutex(State(stream: assembler.makeStream(), stripe: fetch.stripes.lowerBound))
    }

    var isCorrupt: Bool { state.withLock { $0.isCorrupt } }
    var isComplete: Bool { state.withLock { $0.stripe == fetch.stripes.upperBound } }

    /// - Returns: A retained block, empty beyond the fragment's end; `nil` if it has not arrived.
    func block(in stripe: Int) -> ByteBuffer? {
        let length = layout.blockBytes(slot: fetch.slot, stripe: stripe)
        guard length > 0 else { return ByteBuffer() }
        return state.withLock { state in
            guard stripe >= firstRetained, stripe < state.stripe else { return nil }
            return state.retained.getSlice(
                at: (stripe - firstRetained) * Limits.encryptedBlockBytes, length: length)
        }
    }

    /// Ignores bytes after the last block, and after a block that fails verification.
    func receive(_ piece: ByteBuffer) {
        state.withLock { state in piece.withUnsafeReadableBytes { receive($0, &state) } }
    }

    private func receive(_ bytes: UnsafeRawBufferPointer, _ state: inout State) {
        var start = 0
        while start < bytes.count, state.stripe < fetch.stripes.upperBound, !state.isCorrupt {
            let stripe = state.stripe
            let count = layout.profile.dataCount
            let length = layout.blockBytes(slot: fetch.slot, stripe: stripe)
            let end = min(start + length - state.offset, bytes.count)
            var part = UnsafeRawBufferPointer(rebasing: bytes[start..<end])
            state.offset += part.count
            start = end
            if stripe >= firstRetained {
                if state.retained.capacity == 0 {
                    state.retained.reserveCapacity(
                        layout.bytes(of: fetch.slot, in: stripe..<fetch.stripes.upperBound))
                }
                state.retained.writeBytes(part)
            }
            let block = stripe * count + fetch.slot
            if fetch.slot < count, stripe != layout.splitStripe, assembler.lacks(block) {
                state.isCorrupt = assembler.add(block, from: &part, by: &state.stream) == false
            }
            guard state.offset == length, !state.isCorrupt else { continue }
            state.stripe += 1
            state.offset = 0
        }
    }
}
