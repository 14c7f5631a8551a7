/// The file `store`: a ``SegmentHeader`` with the store's identity and format version.
enum StoreFile {
    /// The store may hold fragments. A binary that knows only version 1 would skip their extents
    /// and reuse the space, so it must not open the store.
    static let fragmentVersion: UInt16 = 2
    static let versions = SegmentHeader.version...fragmentVersion

    static func header(of store: StorageIdentity, version: UInt16) -> [UInt8] {
        SegmentHeader(
            kind: nil, number: 0, store: store, identity: StorageIdentity(high: 0, low: 0),
            bytes: 0, version: version
        ).encoded()
    }

    /// The header lies within one sector, so a power cut leaves either version. Blocks.
    static func raiseVersion(of store: StorageIdentity, on disk: any ChunkDisk) throws(DiskError) {
        let file = try disk.open(Recovery.storeFile)
        try file.write(header(of: store, version: fragmentVersion), at: 0)
        try file.sync()
    }
}

extension ChunkStore {
    /// Precedes each write of a fragment. The version is written once per opening, whatever the
    /// file seems to hold: an earlier process may have failed to sync it. Blocks.
    func allowFragments() throws(ChunkStoreError) {
        try isVersionRaised.withLock { isRaised throws(ChunkStoreError) in
            if isRaised { return }
            do throws(DiskError) {
                try StoreFile.raiseVersion(of: identity, on: disk)
            } catch {
                if error != .full { poison("the store's version could not be raised: \(error)") }
                throw diskFailed(error)
            }
            isRaised = true
        }
    }
}

extension Recovery {
    /// A file `store` that was deleted is created again before the store's content is known.
    func restoreVersion() throws(DiskError) {
        guard segments.fragmentCount > 0 else { return }
        let header = try disk.open(Self.storeFile).read(0..<SegmentHeader.byteCount)
        if header != StoreFile.header(of: identity, version: StoreFile.fragmentVersion) {
            try StoreFile.raiseVersion(of: identity, on: disk)
        }
    }
}
