import Core
import Messages
import NIOCore
import Placement

/// Reads the bytes of an object from the storage nodes, in steps of a few 64 KiB blocks. It fetches
/// one step ahead, decrypts and verifies every block, and fails over to another copy at the block
/// where one fails. Erasure-coded chunks are delegated to `FragmentReader`. Used by one task.
package final class BodyReader {
    private let reading: ChunkReadContext
    private var cursor: ReadCursor
    /// The object offset of the next byte to return. The cursor is up to two steps ahead.
    private var position: Int
    private let blocksMax: Int
    private var readAhead: ReadAhead?
    private var dataKey: (wrapped: ProtoWrappedKey, bytes: [UInt8])?
    /// The prefetched step, with the cursor as it was before that step.
    private var prefetched: (step: ReadStep, transfer: Transfer?, before: ReadCursor)?
    /// The nodes whose copy of `chunk` has failed during this read.
    private var failed: (chunk: ChunkID, nodes: Set<NodeID>)?
    /// Where a chunk was found that no replica node could serve. Its remaining blocks are read
    /// there too.
    private(set) var stray: StrayCopy?
    /// The reader of the last erasure-coded chunk that was started.
    private var fragments: FragmentReader?

    /// A copy on a node that is not a replica node of the chunk's partition.
    struct StrayCopy: Equatable {
        let chunk: ChunkID
        let node: NodeID
    }

    /// The first fetch of a span, and where its bytes go.
    private enum Transfer {
        case copy(PendingFetch, BlockDecryptor)
        case fragments(FragmentReader.Transfer)

        func cancel() {
            switch self {
            case .copy(let fetch, _): fetch.cancel()
            case .fragments(let transfer): transfer.fetches?.cancel()
            }
        }
    }

    init(_ reading: ChunkReadContext, _ cursor: ReadCursor, blocksMax: Int, stray: StrayCopy? = nil)
    {
        self.stray = stray
        self.reading = reading
        self.cursor = cursor
        position = cursor.position
        self.blocksMax = blocksMax
        if let bytes = reading.readAheadBytes,
            cursor.end - cursor.position > blocksMax * Limits.blockBytes
        {
            readAhead = ReadAhead(cursor, bytesMax: bytes)
        }
    }

    /// A cursor at the next byte to return.
    var rest: ReadCursor { prefetched?.before ?? cursor }

    deinit { prefetched?.transfer?.cancel() }

    /// - Parameter fetchesAhead: Whether to start the following step's fetch as well.
    /// - Returns: The next verified bytes; `nil` at the end.
    package func next(fetchesAhead: Bool = true) async throws(ObjectStoreError) -> ByteBuffer? {
        // Check before a fetch is taken or started, because nothing would cancel it afterwards.
        if Task.isCancelled { throw .slowDown("cancelled") }
        guard let (step, transfer) = try await takeStep() else { return nil }
        switch step {
        case .inline(let inline, let plainBytes, let taken):
            position += taken.count
            return try decryptInline(inline, plainBytes: plainBytes, taken: taken)
        case .blocks(let span):
            // Two fetches are in flight, so the link stays busy during a round trip.
            do throws(ObjectStoreError) {
                if fetchesAhead { try await prefetch() }
            } catch {
                transfer?.cancel()
                throw error
            }
            var output: ByteBuffer
            do throws(ObjectStoreError) {
                output = try await read(span, transfer)
            } catch {
                guard await relocate(after: span.chunk) else { throw error }
                return try await next(fetchesAhead: fetchesAhead)
            }
            position += span.takenBytes
            if reading.keepsCiphertext { return output }
            output.moveReaderIndex(forwardBy: span.skippedBytes)
            return output.readSlice(length: span.takenBytes) ?? ByteBuffer()
        }
    }

    /// Switches to the chunk's replacement, if a conversion (the background job that rewrites
    /// chunks as copies or with another erasure code) has replaced it during the read.
    ///
    /// - Returns: Whether the read can continue. Each `true` needs a new conversion, which bounds
    ///   the retries.
    private func relocate(after chunk: ChunkID) async -> Bool {
        let mayBeConverted =
            chunk.profile != nil || !reading.cluster.snapshot.codedPartitions.isEmpty
        guard mayBeConverted, !Task.isCancelled,
            let moved = await reading.relocate?(chunk, position..<cursor.end)
        else { return false }
        prefetched.take()?.transfer?.cancel()
        cursor = moved
        return true
    }

    private func takeStep() async throws(ObjectStoreError) -> (ReadStep, Transfer?)? {
        if let prefetched {
            self.prefetched = nil
            return (prefetched.step, prefetched.transfer)
        }
        guard let step = try await nextStep(waitsForParts: true) else { return nil }
        return (step, start(step))
    }

    /// Starts the next step's fetch, unless that needs a catalogue lookup of more parts.
    func prefetch() async throws(ObjectStoreError) {
        guard prefetched == nil, !Task.isCancelled, cursor.position < cursor.end else { return }
        let before = cursor
        guard let step = try await nextStep(waitsForParts: false) else { return }
        prefetched = (step, start(step), before)
    }

    private func nextStep(waitsForParts: Bool) async throws(ObjectStoreError) -> ReadStep? {
        while true {
            while let span = readAhead?.next(after: cursor) { hint(span) }
            switch try cursor.next(blocksMax: blocksMax) {
            case .step(let step): return step
            case .end: return nil
            case .needsParts(let offset):
                guard waitsForParts, let data = cursor.upload else { return nil }
                guard let upload = UploadID(bytes: data) else {
                    throw .damaged("a multipart body names no upload")
                }
                try cursor.add(try await reading.parts(upload, offset))
            }
        }
    }

    /// Tells the nodes from which the span would be fetched now to load it from their disks.
    private func hint(_ span: BlockSpan) {
        if span.chunk.profile == nil {
            guard let node = candidates(span.chunk).first else { return }
            return reading.chunks.readAhead(span.blocks, of: span.chunk, on: node)
        }
        // Reading the span reports an invalid one.
        try? FragmentReader(reading, span).readAhead(span.blocks)
    }

    /// - Returns: `nil` if there is no candidate node or no key. Reading the span then searches for
    ///   a copy, or throws.
    private func start(_ step: ReadStep) -> Transfer? {
        guard case .blocks(let span) = step else { return nil }
        if span.chunk.profile != nil { return try? .fragments(startFragments(span)) }
        let nodes = candidates(span.chunk)
        guard let node = nodes.first, let decryptor = try? makeDecryptor(span) else { return nil }
        return .copy(
            fetch(
                span.chunk, span.blocks, from: node, into: decryptor,
                verifiesTags: decryptor.verifies, hedge: hedge(nodes)), decryptor)
    }

    /// Hedging abandons a slow fetch in favour of another copy. Only a span's first fetch is
    /// hedged, and only if the next node is healthy. A slow node with the last good copy therefore
    /// gets its full timeout, and an overloaded cluster gets no extra load.
    private func hedge(_ nodes: [NodeID]) -> PendingFetch.Hedge? {
        guard nodes.count > 1, reading.cluster.snapshot.health[nodes[1]]?.state == .up,
            !reading.avoidedNodes.contains(nodes[1])
        else { return nil }
        return PendingFetch.Hedge(
            monitor: reading.stragglers, clocks: reading.clocks,
            began: reading.clocks.monotonic.milliseconds
        ) { [chunks = reading.chunks] in
            let times = chunks.roundTripMilliseconds
            return UInt64(max(times[nodes[0]] ?? 0, times[nodes[1]] ?? 0))
        }
    }

    private func startFragments(
        _ span: BlockSpan
    ) throws(ObjectStoreError) -> FragmentReader.Transfer {
        let key = try verificationKey(span)
        let reader =
            if let fragments, fragments.search.chunk == span.chunk {
                fragments
            } else {
                try FragmentReader(reading, span)
            }
        fragments = reader
        return reader.start(
            SpanAssembler(span, key: key, keepsCiphertext: reading.keepsCiphertext))
    }

    /// - Parameter verifiesTags: Lets the node skip its checksums and TLS, because `decryptor`
    ///   verifies every block. Only a span's first fetch sets it.
    private func fetch(
        _ chunk: ChunkID, _ blocks: Range<Int>, from node: NodeID, into decryptor: BlockDecryptor,
        verifiesTags: Bool = false, hedge: PendingFetch.Hedge? = nil
    ) -> PendingFetch {
        let deadline = MonotonicTime(
            milliseconds: reading.clocks.monotonic.milliseconds + ObjectStoreLimits.fetchTimeout)
        let request = ChunkFetchRequest(
            chunk: chunk, blocks: blocks, deadline: deadline, verifiesTags: verifiesTags
        ) { decryptor.receive($0) }
        return PendingFetch(request, from: node, client: reading.chunks, hedge: hedge)
    }

    /// The nodes to try for a replicated chunk, best first, without those that have failed.
    private func candidates(_ chunk: ChunkID, isFirstRound: Bool = true) -> [NodeID] {
        if let stray, stray.chunk == chunk { return [stray.node] }
        let snapshot = reading.cluster.snapshot
        var all = ReadOrder.candidates(
            snapshot, snapshot.place(of: chunk), avoiding: reading.avoidedNodes,
            spread: chunk.low, roundTrips: reading.chunks.roundTripMilliseconds)
        // After the catalogue was restored from a backup, its map may list nodes that no longer
        // exist. Each could cost a timeout before the nodes that have the chunk are tried.
        if snapshot.wasRestored, isFirstRound {
            all.removeAll { snapshot.health[$0]?.state ?? .down == .down }
        }
        guard let failed, failed.chunk == chunk else { return all }
        return all.filter { !failed.nodes.contains($0) }
    }

    // MARK: One span (a run of blocks of one chunk)

    /// - Returns: The span's whole blocks.
    private func read(
        _ span: BlockSpan, _ transfer: Transfer?
    ) async throws(ObjectStoreError) -> ByteBuffer {
        switch transfer {
        case .copy(let fetch, let decryptor): return try await readCopies(span, decryptor, fetch)
        case .fragments(let transfer): return try await transfer.reader.finish(transfer)
        case nil:
            if span.chunk.profile == nil {
                return try await readCopies(span, makeDecryptor(span), nil)
            }
            return try await read(span, .fragments(startFragments(span)))
        }
    }

    private func readCopies(
        _ span: BlockSpan, _ decryptor: BlockDecryptor, _ first: PendingFetch?
    ) async throws(ObjectStoreError) -> ByteBuffer {
        var block = span.blocks.lowerBound
        var response: (PendingFetch, ChunkFetchReply)?
        if let first, let reply = await first.take() { response = (first, reply) }
        var search = CopySearch(span.chunk, random: reading.random)
        while true {
            if let (fetch, reply) = response {
                for piece in reply.pieces { decryptor.receive(piece) }
                let (nextBlock, isCorrupt) = decryptor.endInput()
                block = nextBlock
                guard block < span.blocks.upperBound else { break }
                let outcome: ChunkFetchFailure =
                    isCorrupt
                    ? .corrupt : reply.failure ?? .unreachable("fewer bytes than were asked for")
                response = nil
                if fetch.isAbandoned, !outcome.isResponse { continue }
                if reply.isInconclusive(hasWrongBlock: isCorrupt) {
                    // A block may have been spoiled in transit. Fetch it again with the node's
                    // checksums and TLS, which shows whether the copy is at fault.
                    reading.counters.count { $0.repeatedReads += 1 }
                    continue
                }
                if stray == StrayCopy(chunk: span.chunk, node: fetch.node) {
                    // This is not a replica node's failure: a stray is dropped once the replica
                    // nodes have their copies.
                    stray = nil
                } else {
                    search.note(outcome, from: fetch.node)
                }
                note(outcome, of: span.chunk, on: fetch.node)
            }
            if Task.isCancelled { throw .slowDown("cancelled") }
            guard let node = try await nextNode(for: span.chunk, &search) else { continue }
            let fetch = fetch(
                span.chunk, block..<span.blocks.upperBound, from: node, into: decryptor)
            if let reply = await fetch.take() { response = (fetch, reply) }
        }
        if let strayNode = search.strayCandidate {
            stray = StrayCopy(chunk: span.chunk, node: strayNode)
            for node in search.lacking {
                reading.chunks.report(badCopyOf: span.chunk, on: node, goodSources: [strayNode])
            }
        }
        return decryptor.output
    }

    /// - Returns: The next node to fetch from; `nil` after the pause between two rounds.
    private func nextNode(
        for chunk: ChunkID, _ search: inout CopySearch
    ) async throws(ObjectStoreError) -> NodeID? {
        if let replicaNode = candidates(chunk, isFirstRound: search.rounds == 1).first {
            return replicaNode
        }
        switch search.next(in: reading.cluster.snapshot, now: reading.clocks.monotonic) {
        case .fetch(let node): return node
        case .fail(let error): throw await reading.recordIfDamaged(search.damage, of: chunk, error)
        case .retryReplicaNodes:
            failed = nil
            try? await reading.clocks.sleep(for: .milliseconds(ObjectStoreLimits.readRoundPause))
            return nil
        }
    }

    /// Records a failed fetch, and requests a repair if the node should have had a good copy.
    private func note(_ failure: ChunkFetchFailure, of chunk: ChunkID, on node: NodeID) {
        if failed?.chunk != chunk { failed = (chunk, []) }
        failed?.nodes.insert(node)
        switch failure {
        case .unreachable:
            if !Task.isCancelled { reading.avoided.note(node, now: reading.clocks.monotonic) }
        case .deleted, .otherSlot: break
        case .notFound, .corrupt:
            let nodes = reading.cluster.snapshot.place(of: chunk).nodes
            // A node that the partition is moving to, or has moved from, need not have the chunk.
            guard nodes.contains(node) else { return }
            reading.chunks.report(
                badCopyOf: chunk, on: node, goodSources: nodes.filter { $0 != node })
        }
    }

    private func makeDecryptor(_ span: BlockSpan) throws(ObjectStoreError) -> BlockDecryptor {
        BlockDecryptor(
            span.blocks, of: span, key: try verificationKey(span),
            keepsCiphertext: reading.keepsCiphertext)
    }

    /// - Returns: `nil` if the blocks stay encrypted and decrypting them would need the customer's
    ///   key (SSE-C or SSE-KMS), so that they cannot be verified here.
    private func verificationKey(_ span: BlockSpan) throws(ObjectStoreError) -> [UInt8]? {
        try reading.keepsCiphertext && span.key.hasCustomerKey ? nil : unwrap(span.key)
    }

    private func unwrap(_ key: ProtoWrappedKey) throws(ObjectStoreError) -> [UInt8] {
        if let dataKey, dataKey.wrapped == key { return dataKey.bytes }
        let bytes = try reading.encryption.dataKey(key, reading.keys)
        dataKey = (key, bytes)
        return bytes
    }

    private func decryptInline(
        _ inline: ProtoInlineBody, plainBytes: Int, taken: Range<Int>
    ) throws(ObjectStoreError) -> ByteBuffer {
        guard plainBytes > 0 else { return ByteBuffer() }
        var cipher = BlockCipher(key: try unwrap(inline.key))
        guard
            let plain = cipher.decrypt(Array(inline.ciphertext), nonce: blockNonce(0)),
            plain.count == plainBytes
        else { throw .damaged("an inline body cannot be decrypted") }
        return ByteBuffer(bytes: plain[taken])
    }
}
