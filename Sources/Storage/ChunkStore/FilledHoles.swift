import Core
import Foundation

/// Deleted chunks leave holes in segment files, and a copy of the data directory may fill them with
/// zeros, which take up space again. A background search punches them out; this type holds its
/// progress.
///
/// The search punches only pages that read as zeros and lie outside every extent with a valid
/// header, so it changes no file content. The index only selects the segments that are worth
/// reading.
struct FilledHoles: Sendable {
    /// Limits of one step, which occupies the maintenance thread and so delays index flushes.
    static let stepMilliseconds: UInt64 = 100
    static let stepWindowsMax: Int = 1024
    static let windowBytes: Int = 256 << 10

    /// The segments that are left, the current one last; `nil` before the first step.
    var segments: [UInt32]?
    /// The offset in the current segment; `nil` until that segment is found worth reading.
    var offset: Int?

    /// Whether dead extents occupy more than a 64th of the file on disk. That much is tolerated for
    /// the file system's own blocks and for aborted writes.
    static func isWorthReading(_ segment: SegmentTable.Segment, _ file: FileStatus) -> Bool {
        // Below the mark, every write has ended, so all bytes that are not live are dead.
        let dead: Int = segment.mark - ChunkStoreLimits.segmentHeaderBytes - segment.liveBytes
        let unallocated: Int = max(0, file.bytes - file.allocatedBytes)
        return dead - unallocated > file.bytes / 64
    }

    /// - Parameter start: The offset of `window` in its segment; must not be inside a valid extent.
    /// - Returns: The runs of pages to punch, and where the next window begins.
    static func find(
        in window: UnsafeRawBufferPointer, at start: Int, of segment: StorageIdentity
    ) -> (zeros: [Range<Int>], next: Int) {
        let size: Int = ChunkStoreLimits.alignment
        var zeros: [Range<Int>] = []
        var offset: Int = start
        while offset + size <= start + window.count {
            let page: UnsafeRawBufferPointer = window.part(offset - start..<offset - start + size)
            var bytes: Int = size
            if let base = page.baseAddress, page[0] == 0, memcmp(base, base + 1, size - 1) == 0 {
                let first: Int =
                    zeros.last?.upperBound == offset ? zeros.removeLast().lowerBound : offset
                zeros.append(first..<offset + size)
            } else if let header = try? ExtentHeader.decode(page), header.offset == offset,
                header.segment == segment
            {
                bytes = Extent.bytes(
                    headerBytes: header.headerBytes, payloadBytes: header.payloadBytes)
            }
            offset += bytes
        }
        return (zeros, offset)
    }
}

extension ChunkStore {
    /// One step of ``FilledHoles``, which examines each segment once per opening. Blocks.
    func restoreHoles() {
        let end: UInt64 = clocks.monotonic.milliseconds + FilledHoles.stepMilliseconds
        holes.withLock { holes in
            if holes.filled.segments == nil {
                holes.filled.segments = state.withLock { $0.segments.segments.keys.sorted() }
            }
            for _ in 0..<FilledHoles.stepWindowsMax {
                guard let number = holes.filled.segments?.last, failure == nil,
                    clocks.monotonic.milliseconds < end
                else { return }
                do {
                    holes.filled.offset = try punchWindow(of: number, at: holes.filled.offset)
                } catch {
                    // No content has changed. The next opening tries this segment again.
                    count { $0.punchFailures += 1 }
                    holes.filled.offset = nil
                }
                if holes.filled.offset == nil { holes.filled.segments?.removeLast() }
            }
        }
    }

    /// - Returns: The offset at which to continue; `nil` if the segment is finished.
    private func punchWindow(of number: UInt32, at offset: Int?) throws(DiskError) -> Int? {
        guard let segment = state.withLock({ $0.segments[number] }) else { return nil }
        guard let offset else {
            guard let status = try disk.status(SegmentHeader.fileName(number)),
                FilledHoles.isWorthReading(segment, status)
            else { return nil }
            return ChunkStoreLimits.segmentHeaderBytes
        }
        // The mark is the offset of the first write in flight, or else the end of the allocated
        // space. No write begins below it, so zeros there cannot be about to receive data.
        guard offset < segment.mark else { return nil }
        let file: any ChunkFile = try files.file(number)
        let end: Int = (offset / FilledHoles.windowBytes + 1) * FilledHoles.windowBytes
        let (zeros, next) = try file.read(offset..<min(end, segment.mark)).withUnsafeBytes {
            FilledHoles.find(in: $0, at: offset, of: segment.identity)
        }
        for range in zeros { try file.punch(range) }
        return next > offset ? next : nil
    }
}
