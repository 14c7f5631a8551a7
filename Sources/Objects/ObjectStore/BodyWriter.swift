import Core
import Foundation
import Messages
import NIOCore

/// The object or part that a body belongs to, as recorded in each chunk's ``OwnerRecord``.
package struct BodyOwner: Sendable {
    let bucket: BucketInfo
    let key: ObjectKey
    /// The object's headers, of which the record keeps the content type.
    let headers: [ProtoNameValue]
    var upload: UploadID?
    var part: Int
    var encryption: BodyEncryption

    package init(
        bucket: BucketInfo, key: ObjectKey, headers: [ProtoNameValue], upload: UploadID? = nil,
        part: Int = 0, encryption: BodyEncryption = .standard
    ) {
        self.bucket = bucket
        self.key = key
        self.headers = headers
        self.upload = upload
        self.part = part
        self.encryption = encryption
    }
}

/// The digests that the client declared or requested for a body.
package struct BodyClaims: Sendable {
    var contentMD5: [UInt8]?
    var checksum: ObjectChecksum.Algorithm?
    var declared: ObjectChecksum?
    /// Compute CRC64NVME as well, whatever `checksum` is. Set for the parts of an upload without a
    /// checksum algorithm, whose object gets a checksum that is combined from these.
    var needsDefaultCRC: Bool
    var known = KnownDigests()

    package init(
        contentMD5: [UInt8]? = nil, checksum: ObjectChecksum.Algorithm? = nil,
        declared: ObjectChecksum? = nil, needsDefaultCRC: Bool = false
    ) {
        self.contentMD5 = contentMD5
        self.checksum = checksum
        self.declared = declared
        self.needsDefaultCRC = needsDefaultCRC
    }

    func knowing(_ digests: KnownDigests) -> BodyClaims {
        var claims = self
        claims.known = digests
        return claims
    }
}

/// A body that is written, but that the catalogue does not reference yet.
package struct StoredBody: Sendable {
    package var body = ProtoBody()
    /// The copies that were not acknowledged. The commit queues them for repair.
    package var missing: [ProtoMissingCopy] = []
    let size: Int
    let etag: String
    /// In plaintext, like ``defaultCRC``: not yet encrypted under a customer's key.
    package var checksum: ObjectChecksum?
    /// See ``BodyClaims/needsDefaultCRC``; empty without it.
    var defaultCRC: [UInt8] = []
    var chunks: [(id: ChunkID, nodes: [NodeID])] = []
}

extension StoredBody {
    fileprivate init(size: Int, _ digests: BodyDigests.Values, _ encryption: BodyEncryption) {
        self.init(
            size: size, etag: encryption.etag(md5: digests.md5), checksum: digests.checksum,
            defaultCRC: digests.defaultCRC)
    }

    /// Takes over the chunks of a finished series.
    mutating func setChunks(_ series: ChunkSeries, key: ProtoWrappedKey) {
        body.chunked.key = key
        body.chunked.chunks = series.refs
        missing = series.missing
        chunks = series.chunks
    }
}

/// Encrypts and stores one body (the bytes of an object or part). A small body is returned inline,
/// for the catalogue. A larger one is written as chunks to a write quorum of storage nodes.
///
/// ```
/// source ─▶ MD5, checksum ─▶ 64 KiB blocks, encrypted ─▶ pieces of 4 blocks ─▶ R replicas
/// ```
package struct BodyWriter: Sendable {
    let writing: ChunkWriteContext
    let keys: KeyRing
    /// Lowers the size limit for inline bodies, to protect the coordinators' disks.
    let load: (any CatalogueLoadClient)?
    /// Computes the MD5s of concurrent uploads in batches.
    let md5Lanes = MD5Lanes(helper: DiskThread(name: "md5", jobCountMax: 1))

    /// - Parameter length: The exact number of bytes that the source will yield; `nil` if unknown.
    /// - Throws: ``ObjectStoreError``, or the source's error. The chunks are discarded then.
    package func store(
        _ source: sending some ByteSource, length: Int?, owner: BodyOwner, claims: BodyClaims
    ) async throws -> StoredBody {
        // Only large bodies use the shared MD5 lanes, whose buffer is small beside the memory that
        // such a body has reserved.
        let isLarge = (length ?? .max) >= ObjectStoreLimits.chunkBytesMin
        var pieces = PieceReader(
            source, length: length, claims: claims, lanes: isLarge ? md5Lanes : nil)
        let first = try await pieces.available()
        // An empty body has no encrypted bytes, so it is inline at any limit.
        if Limits.encryptedBytes(ofPlain: first) <= load?.inlineBytesMax ?? Limits.inlineBytesMax {
            return try await storeInline(pieces, length: first, owner.encryption, claims: claims)
        }
        let (dataKey, wrapped) = owner.encryption.newDataKey(keys, random: writing.random)
        var series = series(for: owner, key: wrapped)
        do {
            let digests = try await send(pieces, dataKey: dataKey, to: &series, claims: claims)
            var stored = StoredBody(
                size: series.refs.reduce(0) { $0 + Int($1.bytes) }, digests, owner.encryption)
            stored.setChunks(series, key: wrapped)
            return stored
        } catch {
            series.discard()
            throw error
        }
    }

    /// Returns an empty chunk series for a new body.
    func series(for owner: BodyOwner, key: ProtoWrappedKey) -> ChunkSeries {
        var record = OwnerRecord(
            bucket: owner.bucket.id, key: owner.key, write: writing.random.identifier(),
            bodyBytes: 0, written: writing.clocks.wall, wrappedKey: key)
        record.upload = owner.upload
        record.part = owner.part
        record.bucketName = owner.bucket.name
        record.contentType = owner.headers.first { $0.name == "content-type" }?.value ?? ""
        return ChunkSeries(writing, keys: keys, owner: record)
    }

    /// Deletes the chunks of a body whose commit was rejected.
    package func discard(_ stored: StoredBody) {
        writing.discard(stored.chunks)
    }

    private func storeInline(
        _ pieces: consuming PieceReader<some ByteSource>, length: Int, _ encryption: BodyEncryption,
        claims: BodyClaims
    ) async throws -> StoredBody {
        var inline = ProtoInlineBody()
        if length > 0 {
            let (dataKey, wrapped) = encryption.newDataKey(keys, random: writing.random)
            inline.key = wrapped
            var cipher = BlockCipher(key: dataKey)
            var buffer = ByteBuffer()
            buffer.reserveCapacity(length + BlockCipher.tagBytes)
            try await pieces.encrypt(length, block: 0, with: &cipher, to: &buffer)
            inline.ciphertext = Data(buffer.readableBytesView)
        }
        let digests = try await pieces.finish(claims)
        var stored = StoredBody(size: length, digests, encryption)
        stored.body.inline = inline
        return stored
    }

    private func send(
        _ pieces: consuming PieceReader<some ByteSource>, dataKey: [UInt8],
        to series: inout ChunkSeries, claims: BodyClaims
    ) async throws -> BodyDigests.Values {
        var cipher = BlockCipher(key: dataKey)
        var buffers = SendBuffers()
        var left = try await pieces.available()
        var chunk = 0
        while left > 0 {
            var block = chunk * blocksPerChunk
            // A chunk's length is sent with its first piece. It is chosen after that piece has been
            // read, when the client's upload speed is known.
            var remaining: Int?
            repeat {
                let pieceBytes = min(
                    remaining ?? left, ObjectStoreLimits.sendBlocksMax * Limits.blockBytes)
                var buffer = buffers.next(capacity: Limits.encryptedBytes(ofPlain: pieceBytes))
                let began = writing.clocks.monotonic
                for start in stride(from: 0, to: pieceBytes, by: Limits.blockBytes) {
                    let count = min(pieceBytes - start, Limits.blockBytes)
                    try await pieces.encrypt(count, block: block, with: &cipher, to: &buffer)
                    block += 1
                }
                if remaining == nil {
                    let pace = ChunkPace(
                        bytes: pieceBytes, from: began, to: writing.clocks.monotonic)
                    let plainBytes = min(left, pace.chunkBytes)
                    let bodyBytes = pieces.length ?? 0
                    try await series.begin(
                        index: chunk, plainBytes: plainBytes, bodyBytes: bodyBytes)
                    remaining = plainBytes
                }
                remaining = remaining.map { $0 - pieceBytes }
                try await series.send(buffer, end: remaining == 0)
                buffers.sent(buffer)
            } while remaining != 0
            chunk += 1
            left = try await pieces.available()
        }
        // The body is verified while the last replicas write.
        let digests = try await pieces.finish(claims)
        try await series.finish()
        return digests
    }
}

/// A small ring of reusable send buffers. By the time a buffer is reused, the streams have usually
/// released it. Otherwise copy-on-write gives it new memory.
private struct SendBuffers {
    private var buffers: [ByteBuffer] = []
    private var turn = 0

    mutating func next(capacity: Int) -> ByteBuffer {
        guard buffers.count == ObjectStoreLimits.sendBuffersMax else {
            var buffer = ByteBuffer()
            buffer.reserveCapacity(capacity)
            return buffer
        }
        var buffer = ByteBuffer()
        swap(&buffer, &buffers[turn])
        buffer.clear(minimumCapacity: capacity)
        return buffer
    }

    mutating func sent(_ buffer: ByteBuffer) {
        if buffers.count < ObjectStoreLimits.sendBuffersMax {
            buffers.append(buffer)
        } else {
            buffers[turn] = buffer
            turn = (turn + 1) % buffers.count
        }
    }
}

/// Chooses a chunk's length from the client's upload speed. A partition (a group of chunks) cannot
/// move to other nodes while a chunk is being written to it, so each chunk must finish well within
/// ``ObjectStoreLimits/chunkWriteTimeout``.
struct ChunkPace: Hashable, Sendable {
    let bytes: Int
    let milliseconds: UInt64

    /// - Parameter bytes: The bytes received between the two times.
    init(bytes: Int, from: MonotonicTime, to: MonotonicTime) {
        self.bytes = bytes
        milliseconds = to.milliseconds - min(to.milliseconds, from.milliseconds)
    }

    /// The plaintext length: the maximum, halved until the chunk would take at most
    /// ``ObjectStoreLimits/chunkWriteTarget`` or has the minimum length.
    var chunkBytes: Int {
        var size = Limits.chunkBytesMax
        while size > ObjectStoreLimits.chunkBytesMin,
            size * Int(milliseconds) / max(1, bytes) > Int(ObjectStoreLimits.chunkWriteTarget)
        {
            size /= 2
        }
        return size
    }
}
