import Core
import NIOCore

/// Writes one snapshot as a layer: all of it, or the pages whose digests differ from those of the
/// last backup. One call at a time.
package final class LayerWriter {
    /// Of a page's SHA-256.
    private static let digestBytes: Int = 16
    private static let digestsPerBlock: Int = BackupLimits.blockBytes / digestBytes

    /// An encrypted file that is being written.
    private final class Output {
        let upload: any TargetUpload
        var encryptor: SnapshotEncryptor

        init(
            _ name: String, bytesMax: Int, range: UInt32, in target: any BackupTarget,
            key: BackupKey
        ) async throws {
            upload = try await target.create(
                name, bytes: BackupManifest.File.encryptedBytes(of: bytesMax))
            encryptor = SnapshotEncryptor(
                key: key, range: RangeID(rawValue: range), appliedIndex: 0, bytes: bytesMax,
                random: .system)
        }

        func add(_ bytes: ByteBuffer) async throws {
            for block in try encryptor.add(bytes) { try await upload.append(block) }
        }

        func finish() async throws -> BackupManifest.File {
            if let block = encryptor.endEarly() { try await upload.append(block) }
            try await upload.finish()
            return try encryptor.finish()
        }
    }

    private let id: BackupID
    private let source: String
    private let key: BackupKey
    private let base: (chain: [BackupManifest.Part], digests: EncryptedFile)?
    private let pages: Output
    private let digests: Output
    private var file: BackupManifest.File
    private var checksum = CRC32C()
    private var unread = ByteBuffer()
    private var pageCount: Int = 0
    private var earlierDigests: [UInt8] = []

    /// In the backup's directory.
    static func digestsName(of range: UInt32) -> String {
        "\(RangeID(rawValue: range)).digests\(BackupManifest.File.suffix)"
    }

    init(
        _ file: BackupManifest.File, of id: BackupID, from source: String,
        after earlier: BackupManifest.Layers?, in store: LayerStore, key: BackupKey
    ) async throws {
        let (count, name) = (file.bytes / BackupLimits.pageBytes, Self.digestsName(of: file.range))
        let digests = try await Output(
            "\(id)/\(name)", bytesMax: count * Self.digestBytes, range: file.range,
            in: store.target, key: key)
        do {
            pages = try await Output(
                store.name(of: id, range: file.range),
                bytesMax: earlier == nil ? file.bytes : count * LayerPatcher.recordBytes,
                range: file.range, in: store.target, key: key)
        } catch {
            try await digests.upload.abort()
            throw error
        }
        (self.file, self.id, self.source, self.key, self.digests) = (file, id, source, key, digests)
        base = earlier.map {
            let stored = EncryptedFile(
                target: store.target, name: "\($0.digests.backup)/\(name)", range: file.range,
                part: $0.digests)
            return ($0.chain, stored)
        }
    }

    /// Takes the next bytes of the snapshot.
    ///
    /// - Returns: About how many it has written for them.
    package func add(_ piece: ByteBuffer) async throws -> Int {
        piece.withUnsafeReadableBytes { checksum.update($0) }
        unread.discardReadBytes()
        unread.writeImmutableBuffer(piece)
        var (changed, sums) = (ByteBuffer(), ByteBuffer())
        while let page = unread.readSlice(length: BackupLimits.pageBytes) {
            var hasher = Digest(.sha256)
            page.withUnsafeReadableBytes { hasher.update($0) }
            let digest: ArraySlice<UInt8> = hasher.finish().prefix(Self.digestBytes)
            sums.writeBytes(digest)
            if try await earlierDigest() != digest {
                if base != nil { changed.writeInteger(UInt32(pageCount)) }
                changed.writeImmutableBuffer(page)
            }
            pageCount += 1
        }
        try await pages.add(changed)
        try await digests.add(sums)
        return changed.readableBytes + sums.readableBytes
    }

    /// Of the next page; empty if it is new, or its digest cannot be trusted.
    private func earlierDigest() async throws -> ArraySlice<UInt8> {
        let (block, slot) = pageCount.quotientAndRemainder(dividingBy: Self.digestsPerBlock)
        if slot == 0, let base {
            do {
                earlierDigests = try await base.digests.block(block, with: key)
            } catch let error as BackupError where error.isDamage {
                earlierDigests = []
            }
        }
        return earlierDigests.dropFirst(slot * Self.digestBytes).prefix(Self.digestBytes)
    }

    /// - Returns: The snapshot's entry in the manifest. Its files are durable.
    package func finish() async throws -> BackupManifest.File {
        guard pageCount * BackupLimits.pageBytes == file.bytes, unread.readableBytes == 0 else {
            throw BackupError.source("the snapshot is not as long as announced")
        }
        let layer = BackupManifest.Part(try await pages.finish(), of: id)
        file.crc32c = checksum.value
        file.layers = BackupManifest.Layers(
            chain: (base?.chain ?? []) + (layer.bytes > 0 ? [layer] : []),
            digests: BackupManifest.Part(try await digests.finish(), of: id), source: source)
        return file
    }

    package func abort() async throws {
        let uploads: [any TargetUpload] = [pages.upload, digests.upload]
        try await despiteCancellation { for upload in uploads { try await upload.abort() } }
    }
}
