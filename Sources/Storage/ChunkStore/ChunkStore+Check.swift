import Core

/// What the store knows of a chunk without reading it.
package enum ChunkPresence: Sendable, Equatable {
    case absent, stored, deleted
    /// Stored, and found corrupt.
    case corrupt
}

/// The results of the last file check.
struct FileCheck: Sendable {
    /// The ``FileStatus/version`` (change time) of each segment when its tail was last read.
    var versions: [UInt32: Int] = [:]
    /// The last seen status of each of the index's files, by path.
    var index: [String: FileStatus] = [:]
    /// Until this monotonic time, in milliseconds, lookups reuse the result.
    var validUntil: UInt64 = 0
    /// Until this time ``ChunkStore/maintain()`` skips the check on a store with many files. A
    /// large disk has 20,000.
    var routineAfter: UInt64 = 0
}

/// Detects files that were deleted, replaced or truncated while the store is open. The store then
/// stops acknowledging, as after a failed sync, and recovery determines what is lost when it is
/// reopened. A segment is checked by its size and by its tail, the chunk written furthest into it.
extension ChunkStore {
    /// Describes the file that was changed from outside. If set, close and reopen the store.
    package var fileDamage: String? { state.withLock { $0.fileDamage } }

    /// Why acknowledged copies may be missing here, until ``clearDamage(_:)``. Unlike
    /// ``fileDamage``, it survives a restart, and the store keeps working.
    package var damage: StoreDamage? { damageRecord.current }

    /// Records a possible loss of copies that the store cannot see itself, such as a disk that was
    /// replaced by an older image.
    package func recordDamage(_ reason: String) async {
        await runMaintenance { $0.damageRecord.record(reason) }
    }

    /// Clears `damage` after a repair has fetched all that other nodes have. The repair must have
    /// begun after `damage` was read.
    package func clearDamage(_ damage: StoreDamage) async {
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

    /// Like ``presence(of:)``, with the slot (index in the erasure-coded stripe) of each fragment
    /// that is stored or corrupt.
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

    /// Checks the files, unless the last check is recent enough. Blocks.
    ///
    /// - Throws: If the index cannot be trusted to describe the files.
    func requireIntactFiles() throws(ChunkStoreError) {
        checkFiles(isForced: false)
        if let fileDamage { throw .diskFailed(fileDamage) }
    }

    /// Checks the index and all segments, with one `stat` per file and one small read per segment
    /// that has changed. Blocks.
    ///
    /// - Parameter isForced: Checks even if the last check is recent. Unforced checks take at most
    ///   a tenth of one thread's time.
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

    /// Checks the files on every call, or less often if there are many. Blocks.
    func checkFilesRoutinely() {
        let isLarge: Bool = usage.segmentCount > ChunkStoreLimits.openFilesMax
        if isLarge, clocks.monotonic.milliseconds < fileCheck.withLock({ $0.routineAfter }) {
            return
        }
        checkFiles(isForced: true)
    }

    /// Checks the current and spare tombstone files, and the file `store`. Blocks.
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
    /// - Parameter version: The file's change time at the last check. The tail of an unchanged file
    ///   is not read again.
    /// - Returns: The change time that was checked; `nil` if the segment is removed.
    @discardableResult
    func checkSegment(_ number: UInt32, since version: Int? = nil) throws(DiskError) -> Int? {
        let name = SegmentHeader.fileName(number)
        let open = files.peek(number)
        let status = try disk.status(name)
        // Read the table after the `stat`: the store updates it before truncating or removing a
        // file.
        guard let segment = state.withLock({ $0.segments[number] }), !segment.isBeingRemoved else {
            return nil
        }
        let bytes = segment.isActive ? segment.bytes : segment.next
        if let change = try FileStatus.change(to: status, of: open, bytes: bytes) {
            stop(for: "\(name) was \(change)")
        } else if status?.version != version, let tail = segment.tail {
            // A read error does not prove truncation, and a read of the chunk will report it. The
            // tail is compared again in case it was just deleted: the table changes before the hole
            // is punched.
            guard (try? files.file(number).lacksEnd(of: tail)) == true,
                state.withLock({ $0.segments[number]?.tail }) == tail
            else { return status?.version }
            stop(for: "\(name) was truncated or overwritten")
        }
        return status?.version
    }

    /// Checks the index's files against their last `seen` status, and updates it. The database
    /// never shrinks, but its write-ahead log may.
    func checkIndex(_ seen: inout [String: FileStatus]) throws(DiskError) {
        for path in [indexPath, indexPath + "-wal"] {
            let status = try FileStatus(path: path)
            defer { seen[path] = status }
            guard let former = seen[path], !state.withLock({ $0.isClosed }) else { continue }
            let bytes = path == indexPath ? former.bytes : 0
            if let status, status.identity == former.identity, status.bytes >= bytes { continue }
            let reason = "the index was deleted, replaced or truncated"
            // `indexFailed` writes the marker that makes the next start rebuild the index.
            stop(for: reason)
            _ = indexFailed(ChunkIndex.damage(reason))
        }
    }

    /// Stops all acknowledgements and sets ``fileDamage``, which tells the owner to reopen the
    /// store.
    func stop(for damage: String) {
        state.withLock { state in
            state.fileDamage = state.fileDamage ?? damage
            state.failure = state.failure ?? damage
        }
    }
}

extension FileStatus {
    /// - Parameters:
    ///   - status: The status of the file that currently has the name.
    ///   - open: The store's own handle of the file, if it is open.
    ///   - bytes: The minimum size that the file must have.
    /// - Returns: "deleted", "replaced" or "truncated"; `nil` if the file is intact.
    static func change(
        to status: FileStatus?, of open: (any ChunkFile)?, bytes: Int
    ) throws(DiskError) -> String? {
        guard let status else { return "deleted" }
        if let open, try open.identity() != status.identity { return "replaced" }
        return status.bytes < bytes ? "truncated" : nil
    }
}

extension ChunkFile {
    /// Whether the chunk's last bytes are past the end of the file, or were replaced by zeros.
    /// Other corruption does not count, because most of such a chunk is still readable.
    func lacksEnd(of location: ChunkLocation) throws(DiskError) -> Bool {
        let start = location.offset + location.headerBytes
        let end = start + location.payloadBytes
        let last = max(start, end - 16)..<end
        let bytes = try read(last)
        guard bytes.count == last.count else { return true }
        guard bytes.allSatisfy({ $0 == 0 }) else { return false }
        guard let checksums = try header(at: location)?.checksums else { return true }
        let block = try read(start + (checksums.count - 1) * Limits.encryptedBlockBytes..<end)
        return CRC32C.of(block) != checksums.last
    }

    /// - Returns: `nil` unless a valid header is there that describes this location.
    func header(at location: ChunkLocation) throws(DiskError) -> ExtentHeader? {
        let bytes = try read(location.offset..<location.offset + location.headerBytes)
        let header = bytes.withUnsafeBytes { try? ExtentHeader.decode($0) }
        return header.flatMap { $0.matches($0.chunk, location) ? $0 : nil }
    }
}
