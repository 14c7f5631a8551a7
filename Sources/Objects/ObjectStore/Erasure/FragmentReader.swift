import Core
import ErasureCoding
import NIOCore
import Placement

/// Reads spans (runs of blocks) of one erasure-coded chunk, for `BodyReader`. ``FragmentSearch``
/// decides which fragments to fetch. This class fetches them, reconstructs missing blocks from any
/// K fragments, and requests repairs. Used by one task.
final class FragmentReader {
    /// A span whose first fetches are in flight.
    struct Transfer {
        let reader: FragmentReader
        let assembler: SpanAssembler
        let fetches: FragmentFetches?
    }

    /// An invalid slot (fragment position), used as a probe: each node responds with the slot it
    /// holds and sends no data.
    private static let noSlot = ErasureProfile.widthMax

    private let reading: ChunkReadContext
    private(set) var search: FragmentSearch
    /// The nodes whose repair has been requested; `nil` if this reader requests no repairs.
    private var reported: Set<NodeID>?
    /// Set after an inconclusive fetch: one that skipped the node's checksums or TLS, and returned
    /// wrong or too few bytes. From then on, the nodes verify their checksums and use TLS.
    private var needsChecks = false

    init(
        _ reading: ChunkReadContext, _ span: BlockSpan, requestsRepair: Bool = true
    ) throws(ObjectStoreError) {
        let chunkBytes = Limits.encryptedBytes(ofPlain: span.chunkBytes)
        guard let layout = span.chunk.profile.flatMap({ StripeLayout($0, chunkBytes: chunkBytes) })
        else { throw .damaged("chunk \(span.chunk) is too short for its erasure profile") }
        self.reading = reading
        search = FragmentSearch(span.chunk, layout)
        reported = requestsRepair ? [] : nil
    }

    /// The memory that a degraded read of `length` bytes needs beyond its plaintext: the stripes of
    /// up to two steps.
    static func memory(_ profile: ErasureProfile?, stepBytes: Int, length: Int) -> Int {
        guard let profile else { return 0 }
        let stripeBytes = profile.dataCount * Limits.blockBytes
        return min(2 * max(stepBytes, stripeBytes), max(length, stripeBytes))
    }

    func readAhead(_ blocks: Range<Int>) {
        let plan = search.plan(
            for: Array(blocks), in: reading.cluster.snapshot, avoiding: reading.avoidedNodes)
        for fetch in plan?.fetches ?? [] where !fetch.stripes.isEmpty {
            reading.chunks.readAhead(fetch.stripes, of: search.chunk, on: fetch.node)
        }
    }

    func start(_ assembler: SpanAssembler) -> Transfer {
        Transfer(reader: self, assembler: assembler, fetches: fetch(assembler, isSurveyed: false))
    }

    /// Fetches until the span is complete. The loop terminates because every iteration excludes a
    /// node or a set of sources, or uses up a round or its survey (a probe of all storage nodes for
    /// fragments).
    ///
    /// - Returns: The whole blocks of the span.
    func finish(_ transfer: Transfer) async throws(ObjectStoreError) -> ByteBuffer {
        let assembler = transfer.assembler
        var fetches = transfer.fetches ?? fetch(assembler, isSurveyed: false)
        var isSurveyed = false
        var rounds = 1
        while true {
            if let fetches {
                await collect(fetches, into: assembler)
            } else if !isSurveyed {
                await survey()
                isSurveyed = true
            } else if rounds < ObjectStoreLimits.readRoundsMax, !search.isDeleted {
                // A map update with other nodes may be about to arrive.
                let pause = Duration.milliseconds(ObjectStoreLimits.readRoundPause)
                try? await reading.clocks.sleep(for: pause)
                search = FragmentSearch(search.chunk, search.layout)
                isSurveyed = false
                rounds += 1
            } else {
                let verdict = search.verdict(in: reading.cluster.snapshot)
                throw await reading.recordIfDamaged(search.damage, of: search.chunk, verdict)
            }
            if let output = assembler.output {
                requestRepairs()
                return output
            }
            if Task.isCancelled { throw .slowDown("cancelled") }
            fetches = fetch(assembler, isSurveyed: isSurveyed)
        }
    }

    /// - Returns: `nil` if too few usable fragments are known.
    private func fetch(_ assembler: SpanAssembler, isSurveyed: Bool) -> FragmentFetches? {
        let avoided = reading.avoidedNodes
        // Survey before using a node that is down: it can cost a timeout, and a restored map may
        // list only such nodes.
        guard
            let plan = search.plan(
                for: assembler.missingBlocks, in: reading.cluster.snapshot, avoiding: avoided),
            isSurveyed || !plan.usesDownNode
        else { return nil }
        return FragmentFetches(
            plan, search.layout, into: assembler, reading,
            verifiesTags: assembler.verifies && plan.isBlockwise && !needsChecks)
    }

    private func collect(_ fetches: FragmentFetches, into assembler: SpanAssembler) async {
        let outcomes = await fetches.outcomes()
        if Task.isCancelled { return }
        for (fetch, outcome) in zip(fetches.plan.fetches, outcomes) {
            switch outcome {
            case .complete: break
            case .inconclusive:
                needsChecks = true
                reading.counters.count { $0.repeatedReads += 1 }
            case .slow:
                search.noteSlow(fetch.node)
                reading.stragglers.slowNodes.noteLate(fetch.node, now: reading.clocks.monotonic)
                reading.counters.count { $0.hedgedReads += 1 }
            case .failed(let failure):
                search.note(failure, from: fetch.node, requestedSlot: fetch.slot)
                if !failure.isResponse {
                    reading.avoided.note(fetch.node, now: reading.clocks.monotonic)
                }
            }
        }
        if !fetches.plan.isBlockwise { reconstruct(from: fetches, into: assembler) }
    }

    /// Computes the missing blocks of each stripe for which all sources have arrived.
    private func reconstruct(from fetches: FragmentFetches, into assembler: SpanAssembler) {
        let layout = search.layout
        let plan = fetches.plan
        let count = layout.profile.dataCount
        let sources = plan.fetches.map(\.slot)
        let code =
            plan.targets.isEmpty
            ? nil : ReedSolomon(layout.profile, sources: sources, targets: plan.targets)
        let missing = assembler.missingBlocks
        var outputs = plan.targets.map { _ in ByteBuffer() }
        var stream = assembler.makeStream()
        for stripe in Set(missing.map { $0 / count }).sorted() {
            let inputs = fetches.receivers.compactMap { $0.block(in: stripe) }
            guard inputs.count == count else { return }
            for index in outputs.indices { outputs[index].clear() }
            code?.append(
                count: layout.blockBytes(slot: 0, stripe: stripe), from: inputs, to: &outputs)
            // By data slot. A slot that is neither a source nor a target has no missing block.
            var pieces = [ByteBuffer?](repeating: nil, count: count)
            for (slot, bytes) in zip(sources + plan.targets, inputs + outputs) where slot < count {
                let length = layout.blockBytes(slot: slot, stripe: stripe)
                pieces[slot] = bytes.getSlice(at: bytes.readerIndex, length: length)
            }
            let isAuthentic =
                stripe == layout.splitStripe
                ? assembler.add(from: stripe * count, pieces.compactMap { $0 }, by: &stream)
                : plan.targets.allSatisfy { slot in
                    assembler.add(
                        from: stripe * count + slot, [pieces[slot] ?? ByteBuffer()], by: &stream)
                }
            guard isAuthentic else { return search.reject(plan) }
            let computed = plan.targets.count {
                stripe == layout.splitStripe || missing.contains(stripe * count + $0)
            }
            if computed > 0 {
                reading.counters.count { $0.reconstructedBlocks += UInt64(computed) }
            }
        }
    }

    /// Probes the storage nodes for the fragment that each one holds. After an incomplete move or a
    /// restore, fragments can be on nodes that the map does not list.
    private func survey() async {
        let snapshot = reading.cluster.snapshot
        var random = reading.random
        var nodes = search.unprobed(in: snapshot).filter { snapshot.health[$0]?.state != .down }
            .shuffled(using: &random)[...]
        let end = reading.clocks.monotonic.milliseconds + ObjectStoreLimits.copySearchTimeout
        while !nodes.isEmpty, !Task.isCancelled, reading.clocks.monotonic.milliseconds < end {
            let probes = nodes.prefix(ObjectStoreLimits.surveyNodesMax).map {
                reading.fetch(search.chunk, slot: Self.noSlot, blocks: 0..<1, from: $0)
            }
            nodes.removeFirst(probes.count)
            for probe in probes {
                let failure = await probe.take()?.failure ?? .unreachable("it ignored the slot")
                search.note(failure, from: probe.node, requestedSlot: Self.noSlot)
            }
        }
    }

    private func requestRepairs() {
        guard !search.failures.isEmpty else { return }
        let nodes = reading.cluster.snapshot.place(of: search.chunk).nodes
        for node in nodes where [.notFound, .corrupt].contains(search.failures[node]) {
            guard reported?.insert(node).inserted == true else { continue }
            let sources = Set(nodes + search.foundNodes).subtracting([node]).sorted()
            reading.chunks.report(badCopyOf: search.chunk, on: node, goodSources: sources)
        }
    }
}
