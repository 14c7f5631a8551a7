import Core
import NIOCore
import Synchronization

/// Cuts the bytes of one fetch into blocks as they arrive, and passes data blocks to the assembler.
/// Any thread.
final class FragmentReceiver: Sendable {
    private struct State {
        var stripe: Int
        /// Its readable bytes are the beginning of the block in `stripe`.
        var buffer = ByteBuffer()
        var isCorrupt = false
    }

    let fetch: FragmentPlan.Fetch
    private let layout: StripeLayout
    private let assembler: SpanAssembler
    private let retains: Bool
    private let state: Mutex<State>

    /// - Parameter retains: Keeps all bytes for reconstruction. Otherwise only a block that lies
    ///   across two pieces is copied.
    init(
        _ fetch: FragmentPlan.Fetch, _ layout: StripeLayout, into assembler: SpanAssembler,
        retains: Bool
    ) {
        self.fetch = fetch
        self.layout = layout
        self.assembler = assembler
        self.retains = retains
        state = Mutex(State(stripe: fetch.stripes.lowerBound))
    }

    var isCorrupt: Bool { state.withLock { $0.isCorrupt } }
    var isComplete: Bool { state.withLock { $0.stripe == fetch.stripes.upperBound } }

    /// - Returns: A retained block, empty beyond the fragment's end; `nil` if it has not arrived.
    func block(in stripe: Int) -> ByteBuffer? {
        let length = layout.blockBytes(slot: fetch.slot, stripe: stripe)
        guard length > 0 else { return ByteBuffer() }
        return state.withLock { state in
            guard retains, stripe < state.stripe else { return nil }
            var all = state.buffer
            all.moveReaderIndex(to: (stripe - fetch.stripes.lowerBound) * Limits.sealedBlockBytes)
            return all.readSlice(length: length)
        }
    }

    /// Ignores bytes after the last block, and after a block that fails verification.
    func receive(_ piece: ByteBuffer) {
        state.withLock { state in piece.withUnsafeReadableBytes { receive($0, &state) } }
    }

    private func receive(_ bytes: UnsafeRawBufferPointer, _ state: inout State) {
        var offset = 0
        while offset < bytes.count, state.stripe < fetch.stripes.upperBound, !state.isCorrupt {
            let stripe = state.stripe
            let length = layout.blockBytes(slot: fetch.slot, stripe: stripe)
            let count = min(length - state.buffer.readableBytes, bytes.count - offset)
            let part = UnsafeRawBufferPointer(rebasing: bytes[offset..<offset + count])
            offset += count
            if count == length, !retains {
                state.isCorrupt = !deliver(part, stripe)
            } else {
                state.buffer.reserveCapacity(length * (retains ? fetch.stripes.count : 1))
                state.buffer.writeBytes(part)
                guard state.buffer.readableBytes == length else { return }
                state.isCorrupt = !state.buffer.withUnsafeReadableBytes { deliver($0, stripe) }
                state.buffer.moveReaderIndex(forwardBy: length)
                if !retains { state.buffer.clear() }
            }
            if !state.isCorrupt { state.stripe += 1 }
        }
    }

    private func deliver(_ block: UnsafeRawBufferPointer, _ stripe: Int) -> Bool {
        let count = layout.profile.dataCount
        return fetch.slot >= count || assembler.add(stripe * count + fetch.slot, block)
    }
}
