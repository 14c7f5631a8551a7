import Core
import Foundation
import Messages
import NIOCore
import Placement
import Synchronization

// The deep check of `dstnode fsck --deep`, and the recording of damage that reads discover.
extension ObjectService {
    /// Reads and decrypts every copy of the entries' chunks, and their inline bodies. For a body
    /// with SSE-C or SSE-KMS, only the nodes' checksums and the length can be verified.
    ///
    /// - Parameters:
    ///   - entries: Rows of a catalogue walk that includes bodies.
    ///   - formerMembers: Nodes that are no longer cluster members. Their failure to respond does
    ///     not keep a chunk from being reported as corrupt.
    /// - Returns: At most one result for each chunk or inline body, in order.
    package func check(
        _ entries: [ProtoWalkEntry], formerMembers: Set<NodeID>
    ) async throws(ObjectStoreError) -> [CopyCheck] {
        let reservation = try await budget.reserve(
            CopyReader.concurrency * ObjectStoreLimits.getStreamBytes
                * (widestProfile == nil ? 1 : 2), for: caller)
        defer { withExtendedLifetime(reservation) {} }
        let reader = CopyReader(readContext(BucketID(rawValue: 0)), formerMembers: formerMembers)
        let jobs = entries.flatMap { entry in
            (0..<max(1, entry.body.chunked.chunks.count)).map { (entry, $0) }
        }
        let checks = await withTaskGroup(of: (Int, CopyCheck).self) { group in
            var done: [(Int, CopyCheck)] = []
            for (position, (entry, chunk)) in jobs.enumerated() {
                if position >= CopyReader.concurrency, let one = await group.next() {
                    done.append(one)
                }
                group.addTask {
                    var check = await reader.check(entry, chunk: chunk)
                    check.hasCustomerKey =
                        entry.body.chunked.key.hasCustomerKey
                        || entry.body.inline.key.hasCustomerKey
                    return (position, check)
                }
            }
            return await group.reduce(into: done) { $0.append($1) }
        }
        if Task.isCancelled { throw .slowDown("cancelled") }
        return checks.sorted { $0.0 < $1.0 }.map(\.1)
    }

    /// Records that a read found no good copy of a version's chunk, so that `dstnode status`
    /// reports it.
    ///
    /// - Returns: The error text if the commit failed; `nil` if the damage is recorded or the
    ///   version has been deleted.
    func record(
        _ damage: ProtoDamage, of chunk: ChunkID, in key: ObjectKey, version: VersionID,
        _ bucket: BucketID
    ) async -> String? {
        var finding = ProtoFinding()
        finding.address.bucket = bucket.rawValue
        finding.address.key = key.data
        finding.address.version = version.data
        finding.witness = chunk.data
        finding.damage = damage
        do {
            _ = try await commit(.recordFindings(.with { $0.findings = [finding] }), bucket: bucket)
            return nil
        } catch {
            return "\(error)"
        }
    }
}

/// Reads and verifies each copy separately, for one page of a deep check.
private final class CopyReader: Sendable {
    static let concurrency = 4
    private static let attemptsMax = 3

    private let reading: ChunkReadContext
    private let formerMembers: Set<NodeID>
    /// Nodes that did not respond, and are skipped for the rest of this page.
    private let unresponsive = Mutex<Set<NodeID>>([])

    init(_ reading: ChunkReadContext, formerMembers: Set<NodeID>) {
        self.reading = reading
        self.formerMembers = formerMembers
    }

    func check(_ entry: ProtoWalkEntry, chunk position: Int) async -> CopyCheck {
        guard entry.size > 0 else { return CopyCheck() }
        let chunks = entry.body.chunked.chunks
        let wrapped = chunks.isEmpty ? entry.body.inline.key : entry.body.chunked.key
        guard reading.keys.key(wrapped.kek) != nil else {
            var check = CopyCheck()
            // Report the missing key-encryption key once per body, not for each chunk.
            if position == 0, entry.firstChunk == 0 { check.lacksKey = entry.address }
            return check
        }
        // Identifies the checked data, so that the catalogue ignores the finding if the body has
        // been replaced meanwhile.
        let witness = chunks.isEmpty ? wrapped.nonce : chunks[position].id
        guard let key = try? reading.keys.unwrap(wrapped) else {
            return CopyCheck(entry, witness: witness, isIntact: false)
        }
        if chunks.isEmpty, wrapped.hasCustomerKey {
            let isWhole =
                entry.body.inline.ciphertext.count == Int(entry.size) + BlockCipher.tagBytes
            return CopyCheck(entry, witness: witness, isIntact: isWhole)
        }
        if chunks.isEmpty {
            var cipher = BlockCipher(key: key)
            let plain = cipher.decrypt(Array(entry.body.inline.ciphertext), nonce: blockNonce(0))
            return CopyCheck(entry, witness: witness, isIntact: plain?.count == Int(entry.size))
        }
        let snapshot = reading.cluster.snapshot
        guard let id = ChunkID(bytes: witness), !snapshot.partitions.isEmpty else {
            return CopyCheck()
        }
        let size = Int(chunks[position].bytes)
        let span = BlockSpan(
            chunk: id, chunkBytes: size, key: wrapped,
            firstBlock: (Int(entry.firstChunk) + position) * blocksPerChunk,
            blocks: 0..<(size + Limits.blockBytes - 1) / Limits.blockBytes, skippedBytes: 0,
            takenBytes: size)
        if id.profile != nil {
            let found = await FragmentCheck(
                span, key: wrapped.hasCustomerKey ? nil : key, reading, formerMembers: formerMembers
            ) {
                await fetch(id, slot: $0, $1, from: $2)
            }
            return CopyCheck(
                entry, id, verifiedBytes: found.verifiedBytes, replicas: found.fragments,
                whole: found.whole)
        }
        var replicas: [(node: NodeID, copy: CopyCheck.Copy)] = []
        let nodes = snapshot.place(of: id).nodes
        for node in nodes { replicas.append((node, await read(span, key, on: node))) }
        var elsewhere = CopyCheck.Copy.absent
        if !Redundancy(of: id, available: replicas.count { $0.copy == .good }).isReadable {
            for node in snapshot.health.keys.sorted()
            where !nodes.contains(node) && elsewhere != .good {
                let copy = await read(span, key, on: node)
                if copy == .good || copy == .unknown && !formerMembers.contains(node) {
                    elsewhere = copy
                }
            }
        }
        return CopyCheck(entry, id, bytes: size, replicas: replicas, elsewhere: elsewhere)
    }

    private func read(_ span: BlockSpan, _ key: [UInt8], on node: NodeID) async -> CopyCheck.Copy {
        let step = ObjectStoreLimits.fetchBlocksMax
        for first in stride(from: 0, to: span.blocks.upperBound, by: step) {
            let blocks = first..<min(first + step, span.blocks.upperBound)
            let reply = await fetch(span.chunk, slot: nil, blocks, from: node)
            if let failure = reply.failure { return CopyCheck.Copy(failure) }
            guard Self.decrypts(reply.pieces, blocks, of: span, key) else { return .undecryptable }
        }
        return .good
    }

    /// Retries a node that does not respond, and then leaves it out of this page.
    private func fetch(
        _ chunk: ChunkID, slot: Int?, _ blocks: Range<Int>, from node: NodeID
    ) async -> ChunkFetchReply {
        guard let health = reading.cluster.snapshot.health[node], !health.hasLeft else {
            return ChunkFetchReply(pieces: [], failure: .notFound)
        }
        for attempt in 0..<(health.state == .up ? Self.attemptsMax : 1) {
            // A node reopens its store when it detects damage, so give it time.
            if attempt > 0 { try? await reading.clocks.sleep(for: .seconds(1)) }
            if Task.isCancelled || unresponsive.withLock({ $0.contains(node) }) { break }
            let reply = await reading.fetch(chunk, slot: slot, blocks: blocks, from: node).take()
            if let reply, reply.failure?.isResponse ?? true { return reply }
        }
        unresponsive.withLock { _ = $0.insert(node) }
        return ChunkFetchReply(pieces: [], failure: .unreachable("no response"))
    }

    private static func decrypts(
        _ pieces: [ByteBuffer], _ blocks: Range<Int>, of span: BlockSpan, _ key: [UInt8]
    ) -> Bool {
        guard !span.key.hasCustomerKey else {
            let expected = blocks.reduce(0) {
                $0 + span.plainBytes(ofBlock: $1) + BlockCipher.tagBytes
            }
            return pieces.reduce(0) { $0 + $1.readableBytes } == expected
        }
        let decryptor = BlockDecryptor(blocks, of: span, key: key)
        for piece in pieces { decryptor.receive(piece) }
        return decryptor.endInput().nextBlock == blocks.upperBound
    }
}
