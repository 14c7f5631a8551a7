import ChunkStore
import ClusterView
import Core
import ErasureCoding
import Messages
import NIOCore
import Placement
import Wire

/// Writes one fragment of an erasure-coded chunk to the local store for ``FragmentPull``, at the
/// pace of the repair budget. The fragment is copied from one source of the same slot (position),
/// or reconstructed from K other slots. Apart from the streams' flow-control windows, only a few
/// blocks of each source are in memory at a time.
struct FragmentTransfer: Sendable {
    /// The partition's placement changed during the transfer, so the overwrite was abandoned.
    struct MapChanged: Error {}

    let puller: ChunkPuller
    let chunk: ChunkID
    let profile: ErasureProfile
    let slot: Int
    let sources: [FragmentSurvey.Source]
    /// The transfer's priority in the repair budget.
    let kind: RepairPacer.Class
    /// The placement under which the local fragment may be overwritten; `nil` if it may not be.
    let replacingIn: PartitionPlace?

    private var store: ChunkStore { puller.store }
    private var budget: RepairBudget { puller.budget }

    /// - Throws: ``FragmentInput/Failure`` for a source, ``ChunkStoreError`` for this node,
    ///   ``MapChanged`` or `CancellationError`.
    func run() async throws {
        try store.checkSpaceForCopy(replacing: replacingIn != nil)
        let streams = sources.map(open)
        let remote = streams.compactMap { $0 }
        defer { for stream in remote { stream.cancel() } }
        var timers = remote.map { ChunkTransfer.cancelIfStalled($0, throttledMilliseconds: 0) }
        defer { for timer in timers { timer.cancel() } }
        var inputs: [FragmentInput] = []
        for (source, stream) in zip(sources, streams) {
            inputs.append(
                try await FragmentInput(chunk, from: source, stream: stream, store: store))
        }
        // All sources must agree on the chunk's size. One that differs from the median is corrupt.
        let median = inputs.map(\.layout.chunkBytes).sorted()[inputs.count / 2]
        if let odd = inputs.first(where: { $0.layout.chunkBytes != median }) {
            throw FragmentInput.Failure(odd.source.node, .corrupt)
        }
        let reservation = budget.reserve(inputs.reduce(0) { $0 + Int($1.head.chunkBytes) }, kind)
        defer { budget.release(reservation) }
        // All streams go at the pace of the slowest.
        let throttled = inputs.map(\.head.throttleMs)
            .reduce(budget.milliseconds(until: 1, of: reservation), max)
        for timer in timers { timer.cancel() }
        timers = remote.map { ChunkTransfer.cancelIfStalled($0, throttledMilliseconds: throttled) }
        try await write(from: &inputs, reservation)
    }

    /// Starts a `chunk.read` on the source. Returns `nil` if the source is this node.
    private func open(_ source: FragmentSurvey.Source) -> ClientStream? {
        guard source.node != puller.gate.me else { return nil }
        let request = ProtoReadChunkRequest.with {
            $0.chunk = chunk.data
            $0.slot = UInt32(source.slot)
            $0.isLastCopy = kind == .lastCopy
        }
        return puller.pool.read(
            .chunkRead, to: source.node, request,
            deadline: puller.pool.now + CopyLimits.throttledDeadline)
    }

    private func write(
        from inputs: inout [FragmentInput], _ reservation: RepairPacer.Reservation
    ) async throws {
        let layout = inputs[0].layout
        let owner = Array(inputs[0].head.owner)
        let slots = sources.map(\.slot)
        let code = slots == [slot] ? nil : ReedSolomon(profile, sources: slots, targets: [slot])
        try await budget.wait(until: 0, of: reservation)
        let begun = await store.onWriteThread(for: chunk) { () throws(ChunkStoreError) in
            try store.beginCopy(
                chunk, bytes: layout.fragmentBytes(of: slot), owner: owner,
                fragment: FragmentInfo(slot: slot, chunkBytes: layout.chunkBytes),
                replacing: replacingIn != nil)
        }
        // `nil` means that the fragment is already stored.
        guard let write = try begun.get() else { return }
        defer { write.abort() }
        let end = layout.stripes(of: slot).upperBound
        for first in stride(from: 0, to: end, by: CopyLimits.blocksPerPiece) {
            let stripes = first..<min(first + CopyLimits.blocksPerPiece, end)
            var pieces: [ByteBuffer] = []
            for index in inputs.indices { pieces.append(try await inputs[index].read(stripes)) }
            try await budget.wait(until: Double(stripes.upperBound) / Double(end), of: reservation)
            let count = layout.bytes(of: slot, in: stripes)
            try await store.append(
                code?.computed(count: count, from: pieces)[0] ?? pieces[0], to: write)
            // The bytes stored, not those read: progress is measured against what is missing.
            budget.noteReceived(bytes: count)
        }
        // Under another placement, the fragment that the commit overwrites may be needed here.
        if let replacingIn, puller.gate.map.place(of: chunk) != replacingIn { throw MapChanged() }
        guard try await write.commit() == .written else { return }
        budget.count {
            $0.receivedChunks += 1
            if code != nil { $0.reconstructedFragments += 1 }
        }
    }
}
