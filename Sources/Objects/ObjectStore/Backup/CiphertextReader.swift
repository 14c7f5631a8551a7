import Core
import Messages
import NIOCore

/// Reads chunks for a complete backup, which stores them as they are: still encrypted.
package struct CiphertextReader: Sendable {
    private let objects: ObjectService

    package init(_ objects: ObjectService) { self.objects = objects }

    /// Reads the whole encrypted content of a chunk, from copies or fragments, for a backup.
    ///
    /// - Throws: ``ObjectStoreError/damaged(_:)`` if trying again will not help.
    package func ciphertext(of chunk: ListedChunk) async throws(ObjectStoreError) -> [ByteBuffer] {
        let size = Limits.encryptedBytes(ofPlain: chunk.plainBytes)
        let reservation = try await objects.budget.reserve(
            min(objects.memoryForCopy, 3 * size), for: objects.caller)
        defer { withExtendedLifetime(reservation) {} }
        let reader = try objects.ciphertextReader(
            of: .with {
                $0.id = chunk.id.data
                $0.bytes = UInt32(chunk.plainBytes)
            },
            at: chunk.position, key: chunk.key)
        var pieces: [ByteBuffer] = []
        while let piece = try await reader.next() { pieces.append(piece) }
        guard pieces.reduce(0, { $0 + $1.readableBytes }) == size else {
            throw .damaged("chunk \(chunk.id) does not have its recorded length")
        }
        return pieces
    }
}
