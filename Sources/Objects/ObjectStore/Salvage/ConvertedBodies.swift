import Core
import Messages

/// Keeps ``Salvage`` from mistaking converted chunks for lost objects.
///
/// A conversion rewrites a chunk in another layout (copies, or an erasure code) under a new id.
/// After the catalogue is restored from a backup, the chunks that were converted since that backup
/// are unreferenced, although the catalogue still has their objects and points to the old chunks.
/// Such a body is lost only if those old chunks have been deleted.
struct ConvertedBodies {
    private static let rowsPerPage: UInt32 = 100

    let objects: ObjectService
    let observer: any SalvageObserver

    /// Removes from `write` the bodies that are still readable through the catalogue, and completes
    /// the others with their unconverted chunks.
    ///
    /// - Parameter parts: The catalogue's parts of the write's multipart upload.
    /// - Returns: The remaining write, and `parts` without those that a lost body replaces.
    func reconcile(
        _ write: LostWrite, parts: [ProtoPart]
    ) async throws -> (write: LostWrite, parts: [ProtoPart]) {
        var result = write
        var superseded: Set<Int> = []
        let byKey = Dictionary(parts.map { ($0.body.chunked.key, $0.body.chunked.chunks) }) { $1 }
        for (id, body) in write.bodies.sorted(by: { $0.key < $1.key }) {
            let known =
                try await write.owner.upload == nil
                ? chunks(of: write.owner) : byKey[body.wrappedKey] ?? []
            if known.isEmpty { continue }
            let replaced = Set(body.chunks.filter(\.isReadable).map(\.index))
                .intersection(known.indices)
            if try await areReadable(replaced.sorted(), of: known, key: body.wrappedKey) {
                result.bodies[id] = nil
                continue
            }
            superseded.insert(body.part)
            result.bodies[id]?.bytes = known.reduce(0) { $0 + Int($1.bytes) }
            for (index, ref) in known.enumerated() where !replaced.contains(index) {
                guard let chunk = ChunkID(bytes: ref.id) else { continue }
                result.bodies[id]?.chunks.append(
                    LostBody.Chunk(id: chunk, index: index, bytes: Int(ref.bytes), isReadable: true)
                )
            }
        }
        return (result, parts.filter { !superseded.contains(Int($0.number)) })
    }

    /// Returns the catalogue's chunks of the version that has the record's data key; empty if there
    /// is no such version.
    private func chunks(of owner: OwnerRecord) async throws -> [ProtoChunkRef] {
        var walk = ProtoWalkObjects()
        walk.limit = Self.rowsPerPage
        walk.withBodies = true
        walk.skipsInline = true
        walk.from.isPastUploads = true
        let start = (owner.bucket.rawValue, owner.key.data)
        walk.from.address = .with { ($0.bucket, $0.key) = start }
        var chunks: [ProtoChunkRef] = []
        while (walk.from.address.bucket, walk.from.address.key) == start {
            try observer.checkRunning()
            let page = try await objects.checkedQuery(.walk(walk), bucket: owner.bucket).page
            for entry in page.entries where entry.body.chunked.key == owner.wrappedKey {
                chunks += entry.body.chunked.chunks
            }
            walk.from = page.next
        }
        return chunks
    }

    /// Tests each chunk by reading its first blocks. Any error counts as unreadable, because an
    /// unnecessary copy is harmless.
    private func areReadable(
        _ positions: [Int], of chunks: [ProtoChunkRef], key: ProtoWrappedKey
    ) async throws -> Bool {
        for position in positions {
            try observer.checkRunning()
            let reservation = try await objects.budget.reserve(
                objects.memoryForCopy, for: objects.caller)
            defer { withExtendedLifetime(reservation) {} }
            let reader = try objects.ciphertextReader(of: chunks[position], at: position, key: key)
            if (try? await reader.next(fetchesAhead: false)) == nil { return false }
        }
        return true
    }
}
