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
        /// Pages that the disk can't give until something is written there.
        package var unreadable: Set<Int> = []
        /// What the disk has of pages that a failed sync should have written. They read as written,
        /// count as clean, and are gone with the power (Rebello et al. 2020, "Can Applications
        /// Recover from fsync Failures?").
        package private(set) var forgotten: [Int: Page] = [:]

        /// Whether the disk has room for the range: it holds something there.
        func hasPages(_ range: Range<Int>) -> Bool {
            let size = SimulatedChunkDisk.pageBytes
            return (range.lowerBound / size..<(range.upperBound + size - 1) / size)
                .allSatisfy { pages[$0] != nil }
        }

        package mutating func remember(_ page: Int) {
            unreadable.remove(page)
            if let old = forgotten.removeValue(forKey: page) { history[page] = [old] }
            history[page, default: []].append(pages[page])
        }

        package mutating func forget() {
            for (page, states) in history { forgotten[page] = states.first ?? nil }
            history = [:]
        }

        package mutating func reboot() {
            for (page, old) in forgotten { pages[page] = old }
            forgotten = [:]
        }
    }

    package struct State {
        package var files: [String: Int] = [:]
        package var contents: [Int: Content] = [:]
        package var nextContent = 0
        package var freeBytes = SimulatedChunkDisk.freeBytes
        package var failsSyncs = false
        /// The so-manieth sync from now fails, and no other.
        package var syncsUntilFailure: Int?
        package var failsPunches = false
        package var isCopyOnWrite: Bool = false
        /// One in so many reads is not cached; 0: none.
        package var uncachedOneIn = 0
        var cachedReadCount = 0
        package var isWriteFull = false
        /// Changes that still succeed; then the power is gone.
        package var operationsLeft = Int.max
        /// The change that meets the end still happens, though nobody is told.
        package var appliesLast = false
        package var isCut = false
        package var operationCount = 0
        /// How long it takes to make something durable.
        package var syncMicroseconds: UInt32 = 0
    }

    package let state: Mutex<State>

    /// Sees the disk in front of each change.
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

    /// The same after the process was killed: all is there, and what was not synced is not yet.
    package func killed() -> SimulatedChunkDisk { SimulatedChunkDisk(with { $0 }) }

    /// What is on the disk after the power went.
    package func crashed(
        _ loss: PowerLoss, using random: inout SeededRandom
    ) -> SimulatedChunkDisk {
        var state = with { $0 }
        for (number, var content) in state.contents.sorted(by: { $0.key < $1.key }) {
            content.reboot()
            for page in content.history.keys.sorted() {
                content.pages[page] = Self.left(page, of: content, loss, using: &random)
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

    private static func left(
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
            // Cut off in the middle: the file is there, and empty perhaps.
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

    /// For a dead process: nothing is there, nothing can be changed, and no memory is held.
    package func unplug() { with { $0 = State(operationsLeft: 0) } }

    /// Nothing more can be written or made until ``heal()``, but over what is there.
    package func fill() {
        with { state in
            state.freeBytes = 0
            state.isWriteFull = true
        }
    }

    /// No fault from now on; what was lost or turned stays so.
    package func heal() {
        with { state in
            state.freeBytes = Self.freeBytes
            state.isWriteFull = false
            state.failsSyncs = false
            state.syncsUntilFailure = nil
        }
    }

    /// Turns a bit in each of so many pages of segments, drawn from those that hold something;
    /// never in a segment's first page, which is written once and read at start alone. One in
    /// sixteen can't be read at all, as long as a store still opens on such a disk.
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
        var struck: [ChunkID] = []
        for _ in 0..<pages {
            guard let (name, page) = places.randomElement(using: &random) else { break }
            struck += extents(in: name).filter { $0.pages.contains(page) }.map(\.chunk)
            let offset = Int.random(in: 0..<Self.pageBytes, using: &random)
            if offset % 16 == 0, unreadableCount < ChunkStoreLimits.unreadablePagesMax {
                makeUnreadable(name, page: page)
            } else {
                flip(name, at: page * Self.pageBytes + offset)
            }
        }
        return struck
    }

    private var unreadableCount: Int {
        with { state in
            state.files.values.reduce(0) { $0 + (state.contents[$1]?.unreadable.count ?? 0) }
        }
    }

    /// Pages that segments take, but for their headers.
    var segmentPageCount: Int {
        with { state in
            state.files.filter { $0.key.hasPrefix("segment-") }.values
                .reduce(0) { $0 + (state.contents[$1]?.pages.keys.count { $0 > 0 } ?? 0) }
        }
    }

    /// The chunks of a segment in their order, whether or not a process runs. See `ExtentHeader`
    /// for the places of mark, id and lengths.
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

    /// Removes one of the files of chunks. A process that has it open can still use it.
    ///
    /// - Returns: The chunks that were in it.
    func loseSegment(using random: inout SeededRandom) -> [ChunkID] {
        guard let name = segmentNames.randomElement(using: &random) else { return [] }
        defer { with { $0.files[name] = nil } }
        return extents(in: name).map(\.chunk)
    }

    // MARK: For tests

    package var segmentNames: [String] { list().filter { $0.hasPrefix("segment-") }.sorted() }

    /// Until something is written there.
    package func makeUnreadable(_ name: String, page: Int) {
        with { state in
            guard let number = state.files[name] else { return }
            state.contents[number]?.unreadable.insert(page)
        }
    }

    /// Turns one bit of every page around that holds `bytes`.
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
