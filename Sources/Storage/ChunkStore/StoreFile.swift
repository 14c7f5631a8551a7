import Core

/// The file `store`: a ``SegmentHeader`` with the store's identity and format version. The version
/// is raised only when the store first needs it, so that older binaries can open it until then.
enum StoreFile {
    /// The store may hold fragments of erasure-coded chunks. A binary that knows only version 1
    /// would skip their extents and reuse the space, so it must not open the store.
    static let fragmentVersion: UInt16 = 2
    /// The store may hold fragments of small chunks, which a binary that knows only version 2 would
    /// treat as damaged.
    static let smallChunkVersion: UInt16 = 3
    static let versions = SegmentHeader.version...smallChunkVersion

    static func header(of store: StorageIdentity, version: UInt16) -> [UInt8] {
        SegmentHeader(
            kind: nil, number: 0, store: store, identity: StorageIdentity(high: 0, low: 0),
            bytes: 0, version: version
        ).encoded()
    }

    /// The header lies within one sector, so a power cut leaves either version. Blocks.
    static func raiseVersion(
        of store: StorageIdentity, to version: UInt16, on disk: any ChunkDisk
    ) throws(DiskError) {
        let file = try disk.open(Recovery.storeFile)
        try file.write(header(of: store, version: max(version, try self.version(in: file))), at: 0)
        try file.sync()
    }

    /// The file's format version; 0 if its header is invalid. Blocks.
    static func version(in file: any ChunkFile) throws(DiskError) -> UInt16 {
        let bytes = try file.read(0..<SegmentHeader.byteCount)
        return (try? SegmentHeader.decode(bytes, versions: versions))?.version ?? 0
    }
}

extension ChunkStore {
    /// Raises the store's version as far as the fragment requires; called before each fragment
    /// write. Each version is written once per start, whatever the file seems to hold, because an
    /// earlier process may have failed to sync it. Blocks.
    func ensureVersion(for fragment: FragmentInfo) throws(ChunkStoreError) {
        let needed =
            StripeLayout.isSmall(chunkBytes: fragment.chunkBytes)
            ? StoreFile.smallChunkVersion : StoreFile.fragmentVersion
        try raisedVersion.withLock { raised throws(ChunkStoreError) in
            if raised >= needed { return }
            do throws(DiskError) {
                try StoreFile.raiseVersion(of: identity, to: needed, on: disk)
            } catch {
                if error != .full { poison("the store's version could not be raised: \(error)") }
                throw diskFailed(error)
            }
            raised = needed
        }
    }
}

extension Recovery {
    /// Raises the version of a store that holds fragments. A deleted `store` file is recreated with
    /// version 1, before recovery knows the store's content.
    func restoreVersion() throws(DiskError) {
        guard segments.fragmentCount > 0 else { return }
        if try StoreFile.version(in: disk.open(Self.storeFile)) < StoreFile.fragmentVersion {
            try StoreFile.raiseVersion(of: identity, to: StoreFile.fragmentVersion, on: disk)
        }
    }
}
