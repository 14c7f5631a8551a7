import AdminAPI
import Backup
import Core
import Messages
import NIOCore
import ObjectStore

/// The part of a source that only a complete backup uses.
package protocol BackupChunkSource: Sendable {
    /// - Parameters:
    ///   - entries: One batch.
    ///   - keyID: The manifest's.
    /// - Returns: A record for each entry.
    func read(_ entries: [ChunkEntry], keyID: String) async throws -> [ChunkRecord]
    /// As ``BackupSource/renewLease()``.
    func renewLease(reporting progress: BackupDataReport) async throws
}

extension BackupProducer: BackupChunkSource {
    private static let readsAtOnce = 8

    /// - Throws: ``BackupError/invalid(_:)`` unless the entries are one batch of this backup.
    package func read(_ entries: [ChunkEntry], keyID: String) async throws -> [ChunkRecord] {
        let ring = context.ring
        let objects = context.objects.acting(for: Caller(client: client))
        guard let key = UInt64(keyID, radix: 16).flatMap(ring.key) else {
            throw BackupError.source("the gateway does not have the backup's key")
        }
        var cipher = ChunkListCipher(key: BackupKey(key), backup: id)
        let chunks = entries.compactMap { entry in
            cipher.locator(of: entry).flatMap {
                ListedChunk(id: entry.id, plainBytes: entry.plainBytes, locator: $0)
            }
        }
        guard chunks.count == entries.count, chunks.batches(size: \.plainBytes).count == 1 else {
            throw BackupError.invalid("the entries are not one batch from the backup's chunk list")
        }
        return try await chunks.concurrentMap(Self.readsAtOnce) { chunk in
            guard let key = ring.key(chunk.key.kek) else {
                return .unreadable(reason: "the key ring does not have its key")
            }
            do throws(ObjectStoreError) {
                let pieces = try await CiphertextReader(objects).ciphertext(of: chunk)
                return ChunkRecord(
                    encrypting: pieces, of: chunk.id, key: BackupKey(key), random: .system)
            } catch {
                if case .damaged(let reason) = error {
                    return .unreadable(reason: Self.shortened(reason))
                }
                let reason =
                    if case .slowDown(let cause) = error { cause.description } else { "\(error)" }
                throw BackupError.source(
                    "a chunk is unavailable (\(reason)); check `dstnode status`. The next backup "
                        + "continues with what was copied")
            }
        }
    }

    package func renewLease(reporting progress: BackupDataReport) async throws {
        guard try await changeRunning(.renewLease(true), progress: progress) else {
            throw BackupError.leaseEnded
        }
    }

    /// Encrypts the rows that follow a snapshot.
    func copyList(
        of range: RangeID, count: Int, _ emit: Emit, next: () async throws -> ByteBuffer?
    ) async throws -> BackupData.List {
        let malformed = BackupError.source("the list of chunks is not as announced")
        try await emit(.list(range, count: count))
        var cipher = ChunkListCipher(key: key, backup: id)
        var rows = ByteBuffer()
        while cipher.count < count {
            guard let piece = try await next() else { throw malformed }
            rows.discardReadBytes()
            rows.writeImmutableBuffer(piece)
            var entries = ByteBuffer()
            while let row = rows.readBytes(length: ListedChunk.byteCount) {
                guard let chunk = ListedChunk(row: row), cipher.count < count else {
                    throw malformed
                }
                cipher.append(
                    chunk.id, plainBytes: chunk.plainBytes, locator: chunk.locator, to: &entries)
            }
            while entries.readableBytes > 0 {
                let length = min(entries.readableBytes, BackupLimits.blockBytes)
                if let block = entries.readSlice(length: length) { try await emit(.data(block)) }
            }
        }
        return cipher.finish(range: range)
    }
}
