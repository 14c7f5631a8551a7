import Core

/// What the store knows of a chunk without reading it.
package enum ChunkPresence: Sendable, Equatable {
    case absent, stored, deleted
    /// Stored, and found corrupt.
    case corrupt
}

/// What the last check of the files saw.
struct FileCheck: Sendable {
    /// The version of each segment when its tail was last read.
    var versions: [UInt32: Int] = [:]
    /// The index's files by path, since the store was opened.
    var index: [String: FileStatus] = [:]
    /// Until then, in monotonic milliseconds, the result stands.
    var validUntil: UInt64 = 0
    /// Until then ``ChunkStore/maintain()`` makes none: a large disk has 20,000 files.
    var routineAfter: UInt64 = 0
}

/// Detects files that were deleted, replaced or truncated under the open store. The store then
/// stops as after a failed sync, and recovery works out what is lost when it is opened again.
extension ChunkStore {
    /// Which file was changed from outside. The store is to be closed and opened again.
    package var fileDamage: String? { state.withLock { $0.fileDamage } }

    /// Why copies may be missing here, until ``noteRepaired(_:)``. Survives a restart.
    package var damage: StoreDamage? { damageRecord.current }

    /// Records damage that the store cannot see itself.
    package func noteDamage(_ reason: String) async {
        await runMaintenance { $0.damageRecord.raise(reason) }
    }

    /// All that other nodes have was fetched, in a repair that began after `damage` was read.
    package func noteRepaired(_ damage: StoreDamage) async {
        await runMaintenance { store in
            do throws(DiskError) {
                try store.damageRecord.clear(damage)
            } catch {
                store.poison("the record of a repair could not be removed: \(error)")
            }
            if store.damage == nil { store.count { $0.lostChunks = 0 } }
        }
    }

    /// Looks up many chunks, after a check of the files. Blocks.
    package func presence(of chunks: [ChunkID]) throws(ChunkStoreError) -> [ChunkPresence] {
        try lookUp(chunks).map(\.presence)
    }

    /// The same, with the slot of each fragment that is stored or corrupt.
    package func lookUp(
        _ chunks: [ChunkID]
    ) throws(ChunkStoreError) -> [(presence: ChunkPresence, slot: Int?)] {
        try requireIntactFiles()
        // Recent changes first: they leave memory only once the index has them.
        let (recent, corrupt) = state.withLock { state in
            (chunks.map { state.recent[$0] }, state.corrupt.all)
        }
        let indexed: [ChunkEntry?]
        do { indexed = try index.entries(of: chunks) } catch { throw indexFailed(error) }
        return chunks.indices.map { place in
            switch recent[place] ?? indexed[place] {
            case nil, .dropped: (.absent, nil)
            case .deleted: (.deleted, nil)
            case .stored(let location):
                (corrupt.contains(chunks[place]) ? .corrupt : .stored, location.slot)
            }
        }
    }

    /// Blocks.
    ///
    /// - Throws: Where the index cannot be trusted to describe the files.
    func requireIntactFiles() throws(ChunkStoreError) {
        checkFiles(isForced: false)
        if let fileDamage { throw .diskFailed(fileDamage) }
    }

    /// One `stat` per file, and one small read per segment that has changed. Blocks.
    ///
    /// - Parameter isForced: Otherwise checks take at most a tenth of one thread's time.
    func checkFiles(isForced: Bool) {
        fileCheck.withLock { check in
            let begun = clocks.monotonic.milliseconds
            guard isForced || begun >= check.validUntil, fileDamage == nil else { return }
            do throws(DiskError) {
                try checkIndex(&check.index)
                var versions: [UInt32: Int] = [:]
                for number in state.withLock({ $0.segments.segments.keys.sorted() }) {
                    versions[number] = try checkSegment(number, since: check.versions[number])
                }
                check.versions = versions
            } catch {
                poison("a file could not be checked: \(error)")
            }
            let now = clocks.monotonic.milliseconds
            check.validUntil = now + max(ChunkStoreLimits.fileCheckMilliseconds, 9 * (now - begun))
            check.routineAfter = now + (now - begun) * ChunkStoreLimits.routineCheckDivisor
        }
    }

    /// Every time, unless there are many files. Blocks.
    func checkFilesRoutinely() {
        let isLarge: Bool = usage.segmentCount > ChunkStoreLimits.openFilesMax
        if isLarge, clocks.monotonic.milliseconds < fileCheck.withLock({ $0.routineAfter }) {
            return
        }
        checkFiles(isForced: true)
    }

    /// The files of the tombstone log that take new records, and the store's own. Blocks.
    func checkOtherFiles() {
        do throws(DiskError) {
            let found = try tombstoneLog.withLock { log throws(DiskError) in try log.damage() }
            if let found { stop(for: found) }
            if try disk.status(Recovery.storeFile) == nil {
                stop(for: "the file '\(Recovery.storeFile)' was deleted")
            }
        } catch {
            poison("a file could not be checked: \(error)")
        }
    }

    /// Stops the store if the segment's file no longer holds what was written to it. Blocks.
    ///
    /// - Parameter version: Of the last check. The tail of an unchanged file is not read again.
    /// - Returns: The version that was checked.
    @discardableResult
    func checkSegment(_ number: UInt32, since version: Int? = nil) throws(DiskError) -> Int? {
        let name = SegmentHeader.fileName(number)
        let open = files.peek(number)
        let status = try disk.status(name)
        // After the `stat`: the table changes before the store itself shortens or removes a file.
        guard let segment = state.withLock({ $0.segments[number] }), !segment.isLeaving else {
            return nil
        }
        let bytes = segment.isActive ? segment.bytes : segment.next
        if let change = try FileStatus.change(to: status, of: open, bytes: bytes) {
            stop(for: "\(name) was \(change)")
        } else if status?.version != version, let tail = segment.tail {
            // A read error is no evidence: reading the chunk reports it. And the table changes
            // before the hole of a deleted chunk is punched.
            guard (try? files.file(number).lacksEnd(of: tail)) == true,
                state.withLock({ $0.segments[number]?.tail }) == tail
            else { return status?.version }
            stop(for: "\(name) was truncated or overwritten")
        }
        return status?.version
    }

    /// The database never shrinks; its log does.
    func checkIndex(_ seen: inout [String: FileStatus]) throws(DiskError) {
        for path in [indexPath, indexPath + "-wal"] {
            let status = try FileStatus(path: path)
            defer { seen[path] = status }
            guard let former = seen[path], !state.withLock({ $0.isClosed }) else { continue }
            let bytes = path == indexPath ? former.bytes : 0
            if let status, status.identity == former.identity, status.bytes >= bytes { continue }
            let reason = "the index was deleted, replaced or truncated"
            // Also leaves the note that makes the next opening rebuild it.
            stop(for: reason)
            _ = indexFailed(ChunkIndex.damage(reason))
        }
    }

    func stop(for damage: String) {
        state.withLock { state in
            state.fileDamage = state.fileDamage ?? damage
            state.failure = state.failure ?? damage
        }
    }
}

extension FileStatus {
    /// - Parameters:
    ///   - status: Of the file that has the name now.
    ///   - open: The file that had it, if it is open.
    ///   - bytes: The least size that it must have.
    /// - Returns: What happened to the file, as a participle; `nil` if nothing did.
    static func change(
        to status: FileStatus?, of open: (any ChunkFile)?, bytes: Int
    ) throws(DiskError) -> String? {
        guard let status else { return "deleted" }
        if let open, try open.identity() != status.identity { return "replaced" }
        return status.bytes < bytes ? "truncated" : nil
    }
}

extension ChunkFile {
    /// Whether the last bytes of the chunk are beyond the end of the file, or zeros in place of
    /// what was written. Other corruption does not count: most of such a chunk is still readable.
    func lacksEnd(of location: ChunkLocation) throws(DiskError) -> Bool {
        let start = location.offset + location.headerBytes
        let end = start + location.payloadBytes
        let last = max(start, end - 16)..<end
        let bytes = try read(last)
        guard bytes.count == last.count else { return true }
        guard bytes.allSatisfy({ $0 == 0 }) else { return false }
        guard let checksums = try header(at: location)?.checksums else { return true }
        let block = try read(start + (checksums.count - 1) * Limits.sealedBlockBytes..<end)
        return CRC32C.of(block) != checksums.last
    }

    /// - Returns: `nil` unless a valid header is there that describes this location.
    func header(at location: ChunkLocation) throws(DiskError) -> ExtentHeader? {
        let bytes = try read(location.offset..<location.offset + location.headerBytes)
        let header = bytes.withUnsafeBytes { try? ExtentHeader.decode($0) }
        return header.flatMap { $0.fits($0.chunk, location) ? $0 : nil }
    }
}
