import Core
import Synchronization

/// The buffer of a large, streamed write. It writes the chunk's extent (its pages in a segment
/// file) front to back with direct I/O, one *window* (a fixed-size buffer) at a time. The first
/// page, which holds the header, is written last.
///
/// ```
/// extent   ├ first page: header, payload ┼──── window ────┼──── window ────┼ rest, zeros ┤
/// written             last                     1st              2nd             3rd
/// ```
///
/// Chunks are written once and rarely read soon after. Going through the page cache would copy each
/// into memory that the kernel must first allocate, which dominates the time of a large write.
///
/// An event loop may fill one window while a disk thread writes the previous one.
package final class ExtentPages: Sendable {
    private struct State {
        /// The first page and the window that is being filled; `nil` once released.
        var memory: PageMemory?
        /// Bytes of `memory` that are in use.
        var used: Int
        /// The window's offset in the extent.
        var windowStart = PageMemory.pageBytes
        /// Filled windows that have not been written yet, each with its offset in the extent.
        var full: [(memory: PageMemory, start: Int)] = []
        var checksums = BlockChecksums()
    }

    private let chunk: ChunkID
    private let payloadBytes: Int
    private let pool: PageMemoryPool
    private let state: Mutex<State>

    init(of chunk: ChunkID, headerBytes: Int, payloadBytes: Int, pool: PageMemoryPool) {
        precondition(headerBytes <= PageMemory.pageBytes, "the header is in the first page")
        self.chunk = chunk
        self.payloadBytes = payloadBytes
        self.pool = pool
        pool.writeCount.add(1, ordering: .relaxed)
        state = Mutex(State(memory: pool.take(), used: headerBytes))
    }

    deinit { release() }

    var checksums: BlockChecksums { state.withLock { $0.checksums } }

    /// Copies and checksums the bytes, unless the write has ended. Does not block.
    ///
    /// - Returns: Whether a window was filled and needs a ``ChunkWrite/flush()``.
    package func append(_ bytes: UnsafeRawBufferPointer) throws(ChunkStoreError) -> Bool {
        try state.withLock { state throws(ChunkStoreError) in
            guard state.checksums.byteCount + bytes.count <= payloadBytes else {
                throw .invalid(chunk, "more bytes than announced")
            }
            let before = state.full.count
            var rest = bytes
            while !rest.isEmpty, let memory = state.memory {
                let count = min(rest.count, memory.bytes.count - state.used)
                let place = memory.bytes.part(state.used..<state.used + count)
                place.copyMemory(from: rest.part(0..<count))
                state.checksums.update(UnsafeRawBufferPointer(place))
                state.used += count
                rest = rest.part(count..<rest.count)
                if state.used == memory.bytes.count { beginWindow(after: memory, &state) }
            }
            return state.full.count > before
        }
    }

    private func beginWindow(after memory: PageMemory, _ state: inout State) {
        let next = pool.take()
        // Carry the first page along, because it is written last.
        next.bytes.copyMemory(from: memory.pages(0..<PageMemory.pageBytes))
        state.full.append((memory, state.windowStart))
        state.windowStart += state.used - PageMemory.pageBytes
        state.memory = next
        state.used = PageMemory.pageBytes
    }

    /// Writes the full windows. Blocks.
    ///
    /// - Parameter offset: The extent's offset in the file.
    func flush(to file: any ChunkFile, at offset: Int) throws(DiskError) {
        for (memory, start) in state.withLock({ exchange(&$0.full, with: []) }) {
            defer { pool.recycle(memory) }
            try file.writePages(
                memory.pages(PageMemory.pageBytes..<memory.bytes.count), at: offset + start)
        }
    }

    /// Writes what is left of a complete payload, and the header with the first page last. Blocks.
    func finish(header: [UInt8], to file: any ChunkFile, at offset: Int) throws(DiskError) {
        try flush(to: file, at: offset)
        let (memory, used, windowStart) = state.withLock { ($0.memory, $0.used, $0.windowStart) }
        guard let memory else { preconditionFailure("a write ends once") }
        memory.bytes.copyBytes(from: header)
        let page = PageMemory.pageBytes
        let end = (used + page - 1) / page * page
        memory.bytes.part(used..<end).initializeMemory(as: UInt8.self, repeating: 0)
        if windowStart == page {
            try file.writePages(memory.pages(0..<end), at: offset)
        } else {
            if end > page {
                try file.writePages(memory.pages(page..<end), at: offset + windowStart)
            }
            try file.writePages(memory.pages(0..<page), at: offset)
        }
    }

    func release() {
        let memory = state.withLock { state in
            state.full = []
            return state.memory.take()
        }
        guard let memory else { return }
        pool.recycle(memory)
        pool.writeCount.subtract(1, ordering: .relaxed)
    }
}

/// A buffer for one page followed by one window, aligned for direct I/O.
final class PageMemory: Sendable {
    static let pageBytes = ChunkStoreLimits.alignment

    // Accessed only by the `ExtentPages` that took it from the pool.
    nonisolated(unsafe) let bytes: UnsafeMutableRawBufferPointer

    init() {
        bytes = .allocate(
            byteCount: Self.pageBytes + ChunkStoreLimits.writeWindowBytes,
            alignment: Self.pageBytes)
    }

    deinit { bytes.deallocate() }

    func pages(_ range: Range<Int>) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(bytes).part(range)
    }
}

/// Reuses the buffers of finished writes, because fresh memory costs a page fault every 4 KiB.
final class PageMemoryPool: Sendable {
    private let kept = Mutex<[PageMemory]>([])
    let writeCount = Atomic(0)
    /// Divides the store's limits on write buffers.
    let divisor = Atomic(1)

    /// Whether the number of large writes in flight has reached the memory limit.
    var isExhausted: Bool {
        writeCount.load(ordering: .relaxed) >= share(of: ChunkStoreLimits.writeWindowsMax)
    }

    func share(of limit: Int) -> Int { limit / divisor.load(ordering: .relaxed) }

    func take() -> PageMemory { kept.withLock { $0.popLast() } ?? PageMemory() }

    func recycle(_ memory: PageMemory) {
        kept.withLock { kept in
            if kept.count < max(1, share(of: ChunkStoreLimits.writeWindowsKeptMax)) {
                kept.append(memory)
            }
        }
    }
}
