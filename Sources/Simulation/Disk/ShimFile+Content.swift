import CSQLite

/// Reads, writes and syncs, which record unsynced changes and inject faults.
///
/// The lock is held during the call to the underlying file, so that changes are recorded in the
/// order in which they were made.
extension ShimFile {
    // Swift does not import C macros that are computed from other constants.
    private static let readFailed = SQLITE_IOERR | 1 << 8
    private static let syncFailed = SQLITE_IOERR | 4 << 8

    static func read(
        _ file: Pointer, into bytes: UnsafeMutableRawPointer, count: Int32, at offset: Int64
    ) -> Int32 {
        let handle = handle(of: file)
        return SimulatedFiles.state.withLock { state in
            if state.failsReads(handle) { return readFailed }
            let code = lowerMethods(of: file).xRead(lower(of: file), bytes, count, offset)
            if code == SQLITE_OK { state.count(handle, DiskCounters(bytesRead: Int(count))) }
            return code
        }
    }

    static func write(
        _ file: Pointer, _ bytes: UnsafeRawPointer, count: Int32, at offset: Int64
    ) -> Int32 {
        let handle = handle(of: file)
        SimulatedFiles.notifyObservers(.write, of: handle)
        return SimulatedFiles.state.withLock { state in
            let allowed = state.reserveSpace(for: Int(count), by: handle)
            if allowed > 0 {
                let range = Int(offset)..<Int(offset) + allowed
                var code = recordWrite(file, range: range, in: &state)
                if code != SQLITE_OK { return code }
                code = lowerMethods(of: file).xWrite(
                    lower(of: file), bytes, Int32(allowed), offset)
                if code != SQLITE_OK { return code }
                state.count(handle, DiskCounters(bytesWritten: allowed))
            }
            return allowed < count ? SQLITE_FULL : SQLITE_OK
        }
    }

    static func resize(_ file: Pointer, to newSize: Int64) -> Int32 {
        let handle = handle(of: file)
        SimulatedFiles.notifyObservers(.resize, of: handle)
        return SimulatedFiles.state.withLock { state in
            if state.isTracked(handle) {
                var oldSize: Int64 = 0
                var code = lowerMethods(of: file).xFileSize(lower(of: file), &oldSize)
                if code != SQLITE_OK { return code }
                var oldBytes: [UInt8] = []
                if newSize < oldSize {
                    code = read(file, Int(newSize)..<Int(oldSize), &oldBytes)
                    if code != SQLITE_OK { return code }
                }
                state.resized(
                    handle, to: Int(newSize), oldSize: Int(oldSize), oldBytes: oldBytes)
            }
            return lowerMethods(of: file).xTruncate(lower(of: file), newSize)
        }
    }

    static func sync(_ file: Pointer, flags: Int32) -> Int32 {
        let handle = handle(of: file)
        SimulatedFiles.notifyObservers(.sync, of: handle)
        return SimulatedFiles.state.withLock { state in
            if state.failsSyncs(handle) {
                if state.dropsDirtyPages(handle) { dropDirtyPages(file, in: &state) }
                return syncFailed
            }
            let code = lowerMethods(of: file).xSync(lower(of: file), flags)
            if code == SQLITE_OK {
                state.synced(handle)
                state.count(handle, DiskCounters(syncCount: 1))
            }
            return code
        }
    }

    private static func dropDirtyPages(_ file: Pointer, in state: inout DiskState) {
        var size: Int64 = 0
        var content: [UInt8] = []
        guard lowerMethods(of: file).xFileSize(lower(of: file), &size) == SQLITE_OK,
            read(file, 0..<Int(size), &content) == SQLITE_OK
        else { return }
        state.dropDirtyPages(handle(of: file), content)
    }

    /// Saves the bytes that the write is about to replace. A write that then fails stays recorded,
    /// since it may have been made in part.
    private static func recordWrite(
        _ file: Pointer, range: Range<Int>, in state: inout DiskState
    ) -> Int32 {
        let handle = handle(of: file)
        guard state.isTracked(handle) else { return SQLITE_OK }
        var oldSize: Int64 = 0
        var code = lowerMethods(of: file).xFileSize(lower(of: file), &oldSize)
        if code != SQLITE_OK { return code }
        var oldBytes: [UInt8] = []
        let end = min(range.upperBound, Int(oldSize))
        if range.lowerBound < end {
            code = read(file, range.lowerBound..<end, &oldBytes)
            if code != SQLITE_OK { return code }
        }
        state.wrote(handle, at: range, oldSize: Int(oldSize), oldBytes: oldBytes)
        return SQLITE_OK
    }

    private static func read(
        _ file: Pointer, _ range: Range<Int>, _ bytes: inout [UInt8]
    ) -> Int32 {
        bytes = [UInt8](repeating: 0, count: range.count)
        return lowerMethods(of: file).xRead(
            lower(of: file), &bytes, Int32(range.count), Int64(range.lowerBound))
    }
}
