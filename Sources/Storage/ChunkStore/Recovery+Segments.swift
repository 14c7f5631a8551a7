import Core

/// The part of recovery that brings the index up to date: it replays the tombstone log, then scans
/// each segment from its mark, the offset below which the index is known to be complete.
extension Recovery {
    /// - Parameter names: The files in the store's directory.
    mutating func recover(_ names: [String]) throws {
        // Without trusted totals, the index does not know how far each segment was allocated. All
        // tombstone files are then read, so that no extent that a record names is reused.
        let hasEnds = try index.prepareSums()
        let (marks, position) = try index.marks()
        self.position = position
        isRebuild = marks.isEmpty && position == .start
        let markOf = Dictionary(marks.map { ($0.segment, $0) }, uniquingKeysWith: { $1 })
        let numbers = names.compactMap { SegmentHeader.number(ofFile: $0) }.sorted()
        for number in numbers { found[number] = try inspectSegment(at: number, markOf[number]) }
        try checkTombstones()
        try recoverTombstones(names, markOf, isAllNeeded: !hasEnds)
        try forgetMissing(marks)
        for number in found.keys.sorted() { try scan(number) }
        try flushRows()
        try sync()
        try forgetTruncated()
        try searchGaps()
        let sums = try index.sums()
        for (number, used) in sums.segments {
            guard let segment = found[number] else { continue }
            let isPossible =
                0...segment.header.bytes ~= used.end && 0...used.end ~= used.bytes
            guard isPossible || used.chunkCount == 0 else {
                throw ChunkIndex.damage(
                    "chunk index is corrupt: chunks lie outside segment \(number)")
            }
            found[number]!.markAllocated(used.end)
        }
        try writeMarks()
        try addSegments(sums)
        try makeTombstoneFiles()
    }

    /// Reads the header of a segment file, and determines where its scan starts.
    ///
    /// - Returns: `nil` if the file had neither a header nor extents, and was removed.
    private mutating func inspectSegment(
        at number: UInt32, _ mark: SegmentMark?
    ) throws -> FoundSegment? {
        let file = try files.file(number)
        let name = SegmentHeader.fileName(number)
        let start = ChunkStoreLimits.segmentHeaderBytes
        let failuresBefore = unreadable.failureCount
        do {
            let header = try SegmentHeader.decode(
                try unreadable.read(0..<SegmentHeader.byteCount, of: file, named: name))
            guard header.store == identity, header.number == number else {
                throw ChunkStoreError.unusable("\(name) belongs to another store")
            }
            if !header.isSealed {
                // After a crash, the header may be only in the page cache.
                try file.writeAgain(0..<SegmentHeader.byteCount)
                unsynced.insert(number)
            }
            let isKnown = mark?.identity == header.identity
            // A mark with another identity means that the rows are those of an earlier segment with
            // this number.
            if mark != nil, !isKnown { _ = try index.forget(segments: [number]) }
            let from = isKnown ? max(start, mark?.offset ?? 0) : start
            return FoundSegment(header: header, mark: from, next: from)
        } catch HeaderProblem.unknownVersion(let version) {
            throw ChunkStoreError.unusable(
                "\(name) has format version \(version); this binary supports "
                    + "\(SegmentHeader.version)")
        } catch is HeaderProblem {
            let size = try file.size()
            let scan = SegmentScan(
                file: file, name: name, unreadable: unreadable, identity: mark?.identity, size: size
            )
            guard let identity = try mark?.identity ?? scan.firstIdentity() else {
                guard unreadable.failureCount == failuresBefore else {
                    throw ChunkStoreError.unusable("\(name) is completely unreadable")
                }
                // Its header was never synced, so nothing in it was ever acknowledged.
                try forgetSegments([number])
                files.remove(number)
                try disk.remove(name)
                segments.skipNumbers(through: number)
                return nil
            }
            // Only the header is damaged. Keep the chunks, under a substitute header;
            // `hasBadHeader` keeps new ones out.
            let header = SegmentHeader(
                kind: .large, number: number, store: self.identity, identity: identity,
                bytes: size)
            let from = max(start, mark?.offset ?? 0)
            return FoundSegment(header: header, mark: from, next: from, hasBadHeader: true)
        }
    }

    private mutating func recoverTombstones(
        _ names: [String], _ markOf: [UInt32: SegmentMark], isAllNeeded: Bool
    ) throws {
        var log = log
        do {
            counters.damagedTombstones += UInt64(
                try log.recover(
                    numbers: names.compactMap { TombstoneLog.number(ofFile: $0) },
                    from: position, isAllNeeded: isAllNeeded, unreadable
                ) { record, isNew in
                    if let place = record.place, segmentExists(place) {
                        found[place.extent.segment]!.markAllocated(place.extent.range.upperBound)
                    }
                    if isNew { try apply(record, markOf) }
                })
        } catch RecoveryProblem.unknownVersion(let file, let version) {
            throw ChunkStoreError.unusable(
                "\(file) has format version \(version); this binary supports "
                    + "1 to \(TombstoneLog.version)")
        }
        self.log = log
        try flushRows()
    }

    /// Whether the record's segment still exists, and not just another one with the same number.
    private func segmentExists(_ place: TombstoneRecord.Place) -> Bool {
        found[place.extent.segment]?.header.identity == place.identity
    }

    /// Replays one tombstone log record. A delete applies to its chunk, and a drop (the removal of
    /// one copy) only to the extent that it names.
    private mutating func apply(
        _ record: TombstoneRecord, _ markOf: [UInt32: SegmentMark]
    ) throws {
        let chunk = record.chunk
        let location = try entry(of: chunk)?.location
        let recordedExtent = record.place.flatMap { segmentExists($0) ? $0.extent : nil }
        switch (record.kind, record.place) {
        case (.deleted, _):
            batch[chunk] = .deleted(record.milliseconds)
            if let location, location.extent != recordedExtent {
                queueForFreeing(chunk, location.extent)
            }
        case (.dropped, nil):
            // A version 1 drop has no extent, and applies to the copy that the index lists.
            if let location {
                batch[chunk] = .dropped
                queueForFreeing(chunk, location.extent)
            }
        case (.dropped, let place?):
            let number = place.extent.segment
            let identity = found[number]?.header.identity ?? markOf[number]?.identity
            if location?.extent == place.extent, identity == place.identity {
                batch[chunk] = .dropped
            }
            if let recordedExtent {
                dropped[number, default: []].insert(Self.page(recordedExtent.offset))
            }
        }
        // In a rebuild, the scan of the segments finds whatever is left of these extents.
        if let recordedExtent, !isRebuild { queueForFreeing(chunk, recordedExtent) }
        try flushIfDue()
    }

    private static func page(_ offset: Int) -> UInt32 {
        UInt32(offset / ChunkStoreLimits.alignment)
    }

    /// Queues an extent for `flushRows` to free.
    private mutating func queueForFreeing(_ chunk: ChunkID, _ extent: Extent) {
        guard found[extent.segment] != nil else { return }
        dead.append(StaleCopy(chunk: chunk, extent: extent))
    }

    /// Removes the index rows of segments whose files are missing. Repair restores their chunks
    /// from other nodes.
    private mutating func forgetMissing(_ marks: [SegmentMark]) throws {
        let referenced = Set(try index.sums().segments.keys).union(marks.map(\.segment))
        let missing: [UInt32] = referenced.filter { found[$0] == nil }.sorted()
        try forgetSegments(missing)
        if let last = missing.last { segments.skipNumbers(through: last) }
    }

    private func entry(of chunk: ChunkID) throws -> ChunkEntry? {
        if let entry = batch[chunk] { return entry == .dropped ? nil : entry }
        return try index.entry(of: chunk)
    }

    // MARK: Scan

    private mutating func scan(_ number: UInt32) throws {
        guard let segment = found[number] else { return }
        let file = try files.file(number)
        let scan = SegmentScan(
            file: file, name: SegmentHeader.fileName(number), unreadable: unreadable,
            identity: segment.header.identity, size: try file.size())
        let isVerifying = !segment.header.isSealed || isRebuild
        let (end, unreadableFrom) = try scan.run(from: segment.mark, isVerifying: isVerifying) {
            extent in
            try recoverExtent(extent, in: number, isSealed: segment.header.isSealed)
        }
        found[number]!.markAllocated(end)
        found[number]!.unreadableFrom = unreadableFrom
    }

    /// Indexes again the chunks that an earlier start found missing, if they are intact now. A gap
    /// is the offset in a segment from which they were missing.
    private mutating func searchGaps() throws {
        for gap in try index.gaps() {
            let number: UInt32 = gap.segment
            guard let segment = found[number], segment.header.identity == gap.identity else {
                try index.forgetGap(gap)
                continue
            }
            let file: any ChunkFile = try files.file(number)
            let scan: SegmentScan = SegmentScan(
                file: file, name: SegmentHeader.fileName(number), unreadable: unreadable,
                identity: gap.identity, size: try file.size())
            let start: Int = max(gap.offset, ChunkStoreLimits.segmentHeaderBytes)
            _ = try scan.run(from: start, isVerifying: false) { extent in
                let location: ChunkLocation = ChunkLocation(of: extent.header, in: number)
                guard try entry(of: extent.header.chunk) != .stored(location),
                    try scan.isIntact(extent.header)
                else { return }
                found[number]?.markAllocated(location.extent.range.upperBound)
                try recoverExtent(extent, in: number, isSealed: segment.header.isSealed)
            }
        }
        try flushRows()
        try sync()
    }

    /// Decides what to do with an extent that a scan has found.
    private mutating func recoverExtent(
        _ found: SegmentScan.Found, in number: UInt32, isSealed: Bool
    ) throws {
        let header = found.header
        let chunk = header.chunk
        let location = ChunkLocation(of: header, in: number)
        unsynced.insert(number)
        if dropped[number]?.contains(Self.page(header.offset)) ?? false {
            queueForFreeing(chunk, location.extent)
        } else if !found.isReadable {
            // Keep the extent: a later read may succeed, and it may be the last copy.
            counters.lostChunks += 1
            damage.record("\(SegmentHeader.fileName(number)) has unreadable pages")
        } else if found.isIntact {
            // Only an unsealed segment can hold bytes that were never synced.
            if !isSealed { try files.file(number).writeAgain(location.extent.range) }
            try recoverIntact(chunk, at: location)
        } else {
            try recoverTorn(chunk, at: location, isSealed: isSealed)
        }
        try flushIfDue()
    }

    private mutating func recoverIntact(_ chunk: ChunkID, at location: ChunkLocation) throws {
        switch try entry(of: chunk) {
        case .deleted: queueForFreeing(chunk, location.extent)
        case nil, .dropped: batch[chunk] = .stored(location)
        case .stored(let former) where former == location: break
        case .stored(let former):
            // The chunk was written again, to replace a corrupt copy or another fragment, or by
            // compaction. The later extent wins.
            let isLater =
                (former.segment, former.offset) < (location.segment, location.offset)
            queueForFreeing(chunk, isLater ? former.extent : location.extent)
            if isLater { batch[chunk] = .stored(location) }
        }
    }

    /// Handles an extent whose payload does not match its checksums.
    private mutating func recoverTorn(
        _ chunk: ChunkID, at location: ChunkLocation, isSealed: Bool
    ) throws {
        counters.tornExtents += 1
        let entry = try entry(of: chunk)
        // An indexed extent was complete when it was acknowledged, so it is corrupt rather than
        // torn. It stays, so that reads report the corruption.
        if entry == .stored(location) { return }
        // A sealed segment was synced in full, so this is corruption too. Repair restores the chunk
        // from other nodes.
        if isSealed, entry == nil {
            counters.lostChunks += 1
            damage.record("\(SegmentHeader.fileName(location.segment)) has corrupt chunks")
        }
        // Free only the header page: the other pages may since have been allocated to another
        // chunk.
        queueForFreeing(
            chunk,
            Extent(
                segment: location.segment, offset: location.offset,
                bytes: ChunkStoreLimits.alignment))
    }

    // MARK: Writing

    private mutating func flushIfDue() throws {
        if batch.count >= ChunkStoreLimits.scannedRowsMax
            || dead.count >= ChunkStoreLimits.recoveryBatchCount
        {
            try flushRows()
        }
    }

    /// Syncs the extents that were found, writes their rows to the index, and then frees the
    /// extents that this has made dead.
    private mutating func flushRows() throws {
        try sync()
        let entries = batch.map { ($0.key, $0.value) }.sorted { $0.0 < $1.0 }
        if !entries.isEmpty { try index.write(IndexBatch(entries: entries)) }
        batch = [:]
        for copy in dead {
            do {
                try files.file(copy.extent.segment).erase(copy.extent.range)
                unsynced.insert(copy.extent.segment)
            } catch {
                guard error == .full else { throw error }
                // The running store writes a new drop record and retries. Until then the extent
                // must not be allocated again.
                stale.append(copy)
                found[copy.extent.segment]!.markAllocated(copy.extent.range.upperBound)
            }
        }
        dead = []
    }

    private mutating func sync() throws {
        for number in unsynced.sorted() { try files.file(number).sync() }
        unsynced = []
    }

    /// Stores the marks and the tombstone log position, from which the next recovery starts. That
    /// requires all found chunks to be indexed and all dead extents to be durably freed.
    private mutating func writeMarks() throws {
        // Some extents could not be freed, so the next recovery must find them again.
        guard stale.isEmpty else { return }
        let marks = found.sorted { $0.key < $1.key }.map { number, segment in
            SegmentMark(
                segment: number, identity: segment.header.identity,
                offset: segment.unreadableFrom ?? segment.next)
        }
        try index.write(
            IndexBatch(
                marks: marks, ends: found.mapValues(\.next), tombstones: log.end,
                hasAllEnds: true))
        position = log.end
    }

    /// Fills the in-memory segment table, and removes the files of dead segments.
    private mutating func addSegments(_ sums: ChunkSums) throws {
        segments.add(sums.partitions)
        let tails = try index.tails()
        for (number, found) in found.sorted(by: { $0.key < $1.key }) {
            var segment = SegmentTable.Segment(
                identity: found.header.identity, kind: found.header.kind ?? .large,
                bytes: found.header.bytes, next: found.next)
            segment.isSealed = found.header.isSealed
            segment.tail = tails[number]
            // Treat an unreadable extent as a write that never ends, so that the mark does not pass
            // it and the file is not removed.
            if let place = found.unreadableFrom { segment.inFlightOffsets = [place] }
            segment.liveCount = sums.segments[number]?.chunkCount ?? 0
            segment.liveBytes = sums.segments[number]?.bytes ?? 0
            segments.add(number, segment)
            for copy in stale where copy.extent.segment == number {
                segments.addStale(copy.extent)
            }
            let size = try files.file(number).size()
            let isAppendable =
                !segment.isSealed && found.header.kind != nil && size >= found.header.bytes
                && !found.isDamaged && !found.hasBadHeader
            if isAppendable { segments.activate(number) } else { segments.retire(number) }
            if !isAppendable, segments.beginRemovalIfDead(number) {
                files.remove(number)
                try disk.remove(SegmentHeader.fileName(number))
                segments.removed(number)
            }
        }
    }

    /// Preallocates the tombstone files, so that deletes need no free space.
    private mutating func makeTombstoneFiles() throws {
        do {
            try log.prepare()
        } catch {
            // On a full disk the store still opens for reads. Deletes work once there is free
            // space.
            if error != .full { throw error }
        }
    }
}
