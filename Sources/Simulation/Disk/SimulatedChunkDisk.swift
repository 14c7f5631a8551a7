import ChunkStore
import Core
import Foundation
import Synchronization

/// A disk in memory that can lose what was not synced, tear writes, fill up and fail.
package final class SimulatedChunkDisk: ChunkDisk {
    package static let pageBytes = 4096
    package static let sectorBytes = 512
    private static let freeBytes = 1 << 40

    /// `nil` reads as zeros: never written, or a hole.
    package typealias Page = [UInt8]?

    package struct Content {
        package var size = 0
        package var pages: [Int: [UInt8]] = [:]
        package var durableSize = 0
        /// For each page that was changed since the last sync: what it was then, and after each
        /// change but the last.
        package var history: [Int: [Page]] = [:]
        package var syncCount = 0
        /// Pages whose reads fail until they are overwritten.
        package var unreadable: Set<Int> = []
        /// The on-disk content of pages whose sync failed. They read back as written and count as
        /// clean, but a power cut loses them (Rebello et al. 2020, "Can Applications Recover from
        /// fsync Failures?").
        package private(set) var droppedPages: [Int: Page] = [:]

        /// Whether all pages of the range are allocated, so that writing it needs no free space.
        func hasPages(_ range: Range<Int>) -> Bool {
            let size = SimulatedChunkDisk.pageBytes
            return (range.lowerBound / size..<(range.upperBound + size - 1) / size)
                .allSatisfy { pages[$0] != nil }
        }

        package mutating func recordChange(_ page: Int) {
            unreadable.remove(page)
            if let old = droppedPages.removeValue(forKey: page) { history[page] = [old] }
            history[page, default: []].append(pages[page])
        }

        package mutating func dropDirtyPages() {
            for (page, states) in history { droppedPages[page] = states.first ?? nil }
            history = [:]
        }

        package mutating func reboot() {
            for (page, old) in droppedPages { pages[page] = old }
            droppedPages = [:]
        }
    }

    package struct State {
        package var files: [String: Int] = [:]
        package var contents: [Int: Content] = [:]
        package var nextContent = 0
        package var freeBytes = SimulatedChunkDisk.freeBytes
        package var failsSyncs = false
        /// The n-th next sync fails, and no other.
        package var syncsUntilFailure: Int?
        package var failsPunches = false
        package var isCopyOnWrite: Bool = false
        /// One read in this many misses the page cache; 0: none.
        package var uncachedOneIn = 0
        var cachedReadCount = 0
        package var isWriteFull = false
        /// The number of changes that succeed before the power is cut.
        package var operationsLeft = Int.max
        /// Whether the change that the power cut interrupts is applied, although it reports an
        /// error.
        package var appliesLast = false
        package var isCut = false
        package var operationCount = 0
        /// How long a sync takes, in real time.
        package var syncMicroseconds: UInt32 = 0
    }

    package let state: Mutex<State>

    /// Called with the disk's state before each change.
    package let observer = Hook<(State, String)>()

    package init() { state = Mutex(State()) }

    package init(_ state: State) {
        var state = state
        state.operationsLeft = .max
        state.appliesLast = false
        state.isCut = false
        state.failsSyncs = false
        state.syncsUntilFailure = nil
        state.isWriteFull = false
        let named = Set(state.files.values)
        state.contents = state.contents.filter { named.contains($0.key) }
        self.state = Mutex(state)
    }

    package func with<Value>(_ body: (inout State) throws -> Value) rethrows -> Value {
        try state.withLock { try body(&$0) }
    }

    /// The disk after its process was killed: it has all writes, and unsynced ones stay unsynced.
    package func killed() -> SimulatedChunkDisk { SimulatedChunkDisk(with { $0 }) }

    /// The disk after a power cut.
    package func crashed(
        _ loss: PowerLoss, using random: inout SeededRandom
    ) -> SimulatedChunkDisk {
        var state = with { $0 }
        for (number, var content) in state.contents.sorted(by: { $0.key < $1.key }) {
            content.reboot()
            for page in content.history.keys.sorted() {
                content.pages[page] = Self.survivingPage(page, of: content, loss, using: &random)
            }
            let isShort =
                switch loss {
                case .nothing: true
                case .random: Bool.random(using: &random)
                default: false
                }
            if isShort { content.size = content.durableSize }
            content.pages = content.pages.filter { $0.key * Self.pageBytes < content.size }
            content.durableSize = content.size
            content.history = [:]
            state.contents[number] = content
        }
        return SimulatedChunkDisk(state)
    }

    private static func survivingPage(
        _ page: Int, of content: Content, _ loss: PowerLoss, using random: inout SeededRandom
    ) -> Page {
        let states = content.history[page]! + [content.pages[page]]
        func torn(_ old: Page, _ new: Page, at cut: Int) -> Page {
            let zeros = [UInt8](repeating: 0, count: pageBytes)
            return Array((new ?? zeros)[..<cut]) + Array((old ?? zeros)[cut...])
        }
        switch loss {
        case .nothing: return states.first!
        case .everything: return states.last!
        case .halfPages: return torn(states.first!, states.last!, at: pageBytes / 2)
        case .evenPages: return page % 2 == 0 ? states.last! : states.first!
        case .oddPages: return page % 2 == 1 ? states.last! : states.first!
        case .random:
            let one = Int.random(in: 0..<states.count, using: &random)
            guard one + 1 < states.count, Bool.random(using: &random) else { return states[one] }
            let cut = Int.random(in: 1..<8, using: &random) * sectorBytes
            return torn(states[one], states[one + 1], at: cut)
        }
    }

    package static let dead = DiskError.failed("the power is gone")

    /// Every change of the disk goes through here.
    package func change<Value: Sendable>(
        _ what: @autoclosure () -> String, _ body: (inout State) throws(DiskError) -> Value
    ) throws(DiskError) -> Value {
        let observer = observer.callback
        return try state.withLock { state throws(DiskError) in
            observer?((state, what()))
            let isLast = state.operationsLeft == 0
            if isLast {
                guard state.appliesLast else { throw Self.dead }
                state.appliesLast = false
                state.isCut = true
            } else if state.operationsLeft != .max {
                state.operationsLeft -= 1
            }
            state.operationCount += 1
            let value = try body(&state)
            if isLast { throw Self.dead }
            return value
        }
    }

    func waitForSync() {
        let delay = with { $0.syncMicroseconds }
        if delay > 0 { usleep(delay) }
    }

    // MARK: ChunkDisk

    package func list() -> [String] { with { $0.files.keys.sorted() } }

    package func open(_ name: String) throws(DiskError) -> any ChunkFile {
        guard let content = with({ $0.files[name] }) else { throw .notFound(name) }
        return SimulatedChunkFile(self, content)
    }

    package func create(_ name: String, bytes: Int) throws(DiskError) -> any ChunkFile {
        let number = try change("create \(name)") { state throws(DiskError) in
            guard state.freeBytes >= bytes else { throw .full }
            state.nextContent += 1
            // If the power is cut meanwhile, the file exists but may be empty.
            state.contents[state.nextContent] = Content(
                size: bytes, durableSize: state.isCut ? 0 : bytes)
            state.files[name] = state.nextContent
            return state.nextContent
        }
        return SimulatedChunkFile(self, number)
    }

    package func remove(_ name: String) throws(DiskError) {
        try change("remove \(name)") { state throws(DiskError) in
            guard state.files.removeValue(forKey: name) != nil else { throw .notFound(name) }
        }
        waitForSync()
    }

    package func status(_ name: String) throws(DiskError) -> FileStatus? {
        try state.withLock { state throws(DiskError) in
            if state.files.isEmpty, state.operationsLeft == 0 { throw Self.dead }
            guard let number = state.files[name], let content = state.contents[number] else {
                return nil
            }
            var status: FileStatus = FileStatus(
                identity: UInt64(number), bytes: content.size, version: content.syncCount)
            status.allocatedBytes = content.pages.count * Self.pageBytes
            return status
        }
    }

    package func freeBytes() -> Int { with { $0.freeBytes } }

    package var isCopyOnWrite: Bool { with { $0.isCopyOnWrite } }

    // MARK: Faults

    /// Detaches the disk from a dead process: it is empty, refuses all changes and holds no memory.
    package func unplug() { with { $0 = State(operationsLeft: 0) } }

    /// Until ``heal()``, only overwrites of allocated pages succeed.
    package func fill() {
        with { state in
            state.freeBytes = 0
            state.isWriteFull = true
        }
    }

    /// Ends the injected faults. Lost and corrupted data stays so.
    package func heal() {
        with { state in
            state.freeBytes = Self.freeBytes
            state.isWriteFull = false
            state.failsSyncs = false
            state.syncsUntilFailure = nil
        }
    }

    /// Flips a bit in each of `pages` random allocated pages of segments. It spares a segment's
    /// first page, which is written once and read only at startup. One page in sixteen becomes
    /// unreadable instead, up to the number with which a store still opens.
    ///
    /// - Returns: The chunks that were hit.
    func rot(pages: Int, using random: inout SeededRandom) -> [ChunkID] {
        let places = with { state in
            state.files.filter { $0.key.hasPrefix("segment-") }.sorted { $0.key < $1.key }
                .flatMap { name, number in
                    (state.contents[number]?.pages.keys.sorted() ?? []).filter { $0 > 0 }
                        .map { (name, $0) }
                }
        }
        var damaged: [ChunkID] = []
        for _ in 0..<pages {
            guard let (name, page) = places.randomElement(using: &random) else { break }
            damaged += extents(in: name).filter { $0.pages.contains(page) }.map(\.chunk)
            let offset = Int.random(in: 0..<Self.pageBytes, using: &random)
            if offset % 16 == 0, unreadableCount < ChunkStoreLimits.unreadablePagesMax {
                makeUnreadable(name, page: page)
            } else {
                flip(name, at: page * Self.pageBytes + offset)
            }
        }
        return damaged
    }

    private var unreadableCount: Int {
        with { state in
            state.files.values.reduce(0) { $0 + (state.contents[$1]?.unreadable.count ?? 0) }
        }
    }

    /// The pages that segments occupy, without their headers.
    var segmentPageCount: Int {
        with { state in
            state.files.filter { $0.key.hasPrefix("segment-") }.values
                .reduce(0) { $0 + (state.contents[$1]?.pages.keys.count { $0 > 0 } ?? 0) }
        }
    }

    /// The chunks of a segment in order, parsed without a running store. See `ExtentHeader` for the
    /// offsets of the magic number, the id and the lengths.
    private func extents(in name: String) -> [(chunk: ChunkID, pages: ClosedRange<Int>)] {
        let pages = with { state in state.files[name].flatMap { state.contents[$0]?.pages } ?? [:] }
        return pages.filter { $0.value[4..<8].elementsEqual("DSTC".utf8) }
            .sorted { $0.key < $1.key }.compactMap { first, header in
                let lengths = [header[12..<14], header[56..<60]]
                    .map { $0.reversed().reduce(0) { $0 << 8 | Int($1) } }
                let last = first + max(lengths[0] + lengths[1] - 1, 0) / Self.pageBytes
                return ChunkID(bytes: header[16..<32]).map { ($0, first...last) }
            }
    }

    /// Deletes a random segment file. A process that has it open can still use it.
    ///
    /// - Returns: The chunks that were in it.
    func loseSegment(using random: inout SeededRandom) -> [ChunkID] {
        guard let name = segmentNames.randomElement(using: &random) else { return [] }
        defer { with { $0.files[name] = nil } }
        return extents(in: name).map(\.chunk)
    }

    // MARK: For tests

    package var segmentNames: [String] { list().filter { $0.hasPrefix("segment-") }.sorted() }

    /// Makes reads of the page fail until it is overwritten.
    package func makeUnreadable(_ name: String, page: Int) {
        with { state in
            guard let number = state.files[name] else { return }
            state.contents[number]?.unreadable.insert(page)
        }
    }

    /// Flips the lowest bit of the byte at `offset`.
    package func flip(_ name: String, at offset: Int) {
        with { state in
            let number = state.files[name]!
            let page = offset / Self.pageBytes
            state.contents[number]!.pages[
                page, default: [UInt8](repeating: 0, count: Self.pageBytes)][
                    offset % Self.pageBytes] ^= 1
        }
    }

    /// Where `bytes` begin in the file.
    package func find(_ bytes: [UInt8], in name: String) -> Int? {
        let content = with { $0.contents[$0.files[name]!]! }
        for (page, data) in content.pages.sorted(by: { $0.key < $1.key }) {
            for start in 0...(Self.pageBytes - bytes.count)
            where data[start..<start + bytes.count].elementsEqual(bytes) {
                return page * Self.pageBytes + start
            }
        }
        return nil
    }

    package func usedPages(_ name: String) -> Int {
        with { $0.contents[$0.files[name]!]!.pages.count }
    }
}
