import Core
import NIOCore

/// Reads chunks from the cluster in batches, and writes them as one pack.
package struct PackWriter: Sendable {
    struct Written: Sendable {
        /// `nil` if no chunk was readable.
        var pack: Pack?
        var unreadable: [(id: ChunkID, reason: String)] = []
    }

    private let read: @Sendable ([ChunkEntry]) async throws -> [ChunkRecord]
    let report: @Sendable (DataCopy.Event) -> Void

    package init(
        read: @escaping @Sendable ([ChunkEntry]) async throws -> [ChunkRecord],
        report: @escaping @Sendable (DataCopy.Event) -> Void
    ) {
        self.read = read
        self.report = report
    }

    /// - Parameter entries: At least one, in the order of their list.
    func write(_ entries: [ChunkEntry], to store: PackStore) async throws -> Written {
        let name = Pack.Name(
            random: Randomness.system.next(), first: entries[0].id,
            last: entries[entries.count - 1].id)
        let upload = try await store.target.create(
            store.file(name, .pack), bytes: entries.reduce(0) { $0 + $1.recordBytes })
        var (written, slots) = (Written(), [Pack.Slot]())
        do {
            for batch in entries.batches(size: \.plainBytes) {
                try await append(batch, to: upload, &slots, &written)
            }
            if slots.isEmpty { try await upload.abort() } else { try await upload.finish() }
        } catch {
            // The first error is the one to report. Pruning removes a file that stays.
            try? await despiteCancellation { try await upload.abort() }
            throw error
        }
        if !slots.isEmpty { written.pack = try await store.writeIndex(slots, of: name) }
        return written
    }

    private func append(
        _ batch: [ChunkEntry], to upload: any TargetUpload, _ slots: inout [Pack.Slot],
        _ written: inout Written
    ) async throws {
        try Task.checkCancellation()
        let damage = BackupError.source("a chunk was damaged in transit; try again")
        let records = try await read(batch)
        guard records.count == batch.count else { throw damage }
        var copied = 0
        for (entry, record) in zip(batch, records) {
            switch record {
            case .unreadable(let reason): written.unreadable.append((entry.id, reason))
            case .stored(let bytes, let checksum):
                guard bytes.readableBytes == entry.recordBytes,
                    bytes.withUnsafeReadableBytes({ CRC32C.of($0) }) == checksum
                else { throw damage }
                let start = slots.last?.range.upperBound ?? 0
                let range = start..<start + bytes.readableBytes
                slots.append(Pack.Slot(id: entry.id, range: range, crc32c: checksum))
                try await upload.append(bytes)
                copied += entry.plainBytes
            }
        }
        report(.copied(bytes: copied))
    }
}

extension Array {
    /// Cuts it into batches within ``BackupLimits/batchChunksMax`` and ``BackupLimits/batchBytes``.
    /// A larger element is a batch of its own.
    package func batches(size: (Element) -> Int) -> [[Element]] {
        var (batches, bytes) = ([[Element]](), 0)
        for element in self {
            bytes += size(element)
            if bytes <= BackupLimits.batchBytes,
                batches.last?.count ?? .max < BackupLimits.batchChunksMax
            {
                batches[batches.count - 1].append(element)
            } else {
                batches.append([element])
                bytes = size(element)
            }
        }
        return batches
    }
}
