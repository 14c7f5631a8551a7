import Core
import Synchronization

/// An in-memory ``LogDisk`` with fault injection, for tests and simulation runs. A crash loses a
/// random subset of the unsynced sectors, and all data that a failed sync did not write.
package final class SimulatedDisk: LogDisk {
    /// The unit that the disk writes atomically.
    package static let sectorBytes = 512

    fileprivate struct File {
        /// The contents that reads see, including unsynced writes.
        var live: [UInt8]
        var durable: [UInt8] = []
        /// The byte ranges written since the last sync. A crash keeps some of their sectors.
        var unsynced: [Range<Int>] = []
    }

    fileprivate struct State {
        var files: [Int: File] = [:]
        /// The directory, as reads see it and as last synced. The values are keys of `files`.
        var names: [String: Int] = [:]
        var durableNames: [String: Int] = [:]
        var nextFile = 0
        /// The limit on the total size of all files.
        var capacity = Int.max
        var syncCount = 0
        var syncsUntilFailure: Int?
        var writesUntilFailure: Int?
    }

    fileprivate let state = Mutex(State())

    package init() {}

    // MARK: Faults

    /// Sets the free space for new files.
    package func setFreeBytes(_ bytes: Int) {
        state.withLock { $0.capacity = $0.usedBytes + bytes }
    }

    /// Raises the free space to at least `bytes`, as an operator would by clearing the disk.
    package func ensureFreeBytes(_ bytes: Int) {
        state.withLock { $0.capacity = max($0.capacity, $0.usedBytes + bytes) }
    }

    /// Fails the `count`th sync from now, and all later ones, with `EIO`. The data that they should
    /// have stored stays readable until a crash.
    package func failSync(after count: Int) { state.withLock { $0.syncsUntilFailure = count } }

    /// Fails the `count`th write from now with `ENOSPC`, once, after writing half of its bytes.
    package func failWrite(after count: Int) { state.withLock { $0.writesUntilFailure = count } }

    /// Clears all injected faults.
    ///
    /// - Parameter capacity: The limit on the total size of all files.
    package func heal(capacity: Int = .max) {
        state.withLock { state in
            state.capacity = capacity
            state.syncsUntilFailure = nil
            state.writesUntilFailure = nil
        }
    }

    package var fileCount: Int { state.withLock { $0.names.count } }
    package var syncCount: Int { state.withLock { $0.syncCount } }

    /// Simulates a power cut: each unsynced sector and directory entry is kept or lost at random.
    package func crash(using random: inout some RandomNumberGenerator) {
        state.withLock { state in
            state.syncsUntilFailure = nil
            state.writesUntilFailure = nil
            let names = Set(state.names.keys).union(state.durableNames.keys).sorted()
            var kept: [String: Int] = [:]
            for name in names {
                let isKept = Bool.random(using: &random)
                kept[name] = isKept ? state.names[name] : state.durableNames[name]
            }
            state.names = kept
            state.durableNames = kept
            for number in state.files.keys.sorted() {
                guard kept.values.contains(number) else {
                    state.files[number] = nil
                    continue
                }
                state.files[number]?.crash(using: &random)
            }
        }
    }

    /// A new disk, without faults, that contains only the synced state of this one.
    package func syncedCopy() -> SimulatedDisk {
        let now = state.withLock { $0 }
        let copy = SimulatedDisk()
        copy.state.withLock { state in
            state.names = now.durableNames
            state.durableNames = now.durableNames
            state.nextFile = now.nextFile
            state.files = now.files.mapValues { File(live: $0.durable, durable: $0.durable) }
        }
        return copy
    }

    /// Simulates media corruption by durably flipping one bit.
    package func flipBit(_ bit: Int, ofByte offset: Int, in name: String) {
        state.withLock { state in
            guard let number = state.names[name] else { preconditionFailure("no file \(name)") }
            state.files[number]?.live[offset] ^= 1 << UInt8(bit)
            state.files[number]?.durable[offset] ^= 1 << UInt8(bit)
        }
    }

    package func bytes(of name: String) -> [UInt8]? {
        state.withLock { state in
            state.names[name].flatMap { state.files[$0]?.live }
        }
    }

    // MARK: LogDisk

    package func list() throws(DiskError) -> [String] {
        state.withLock { $0.names.keys.sorted() }
    }

    package func create(_ name: String, bytes: Int) throws(DiskError) -> any LogFile {
        let number = state.withLock { state -> Int? in
            precondition(state.names[name] == nil, "\(name) exists")
            guard state.usedBytes <= state.capacity - bytes else { return nil }
            state.nextFile += 1
            state.files[state.nextFile] = File(live: [UInt8](repeating: 0, count: bytes))
            state.names[name] = state.nextFile
            return state.nextFile
        }
        guard let number else { throw DiskError(.create, file: name, code: SystemCode.noSpace) }
        return SimulatedFile(disk: self, name: name, number: number)
    }

    package func open(_ name: String) throws(DiskError) -> any LogFile {
        guard let number = state.withLock({ $0.names[name] }) else {
            throw DiskError(.open, file: name, code: SystemCode.noFile)
        }
        return SimulatedFile(disk: self, name: name, number: number)
    }

    package func remove(_ name: String) throws(DiskError) {
        state.withLock { $0.names[name] = nil }
    }

    package func syncDirectory() throws(DiskError) {
        state.withLock { $0.durableNames = $0.names }
    }
}

extension SimulatedDisk.State {
    fileprivate var usedBytes: Int {
        names.values.reduce(0) { $0 + (files[$1]?.live.count ?? 0) }
    }
}

extension SimulatedDisk.File {
    mutating func crash(using random: inout some RandomNumberGenerator) {
        let sector = SimulatedDisk.sectorBytes
        var result = durable
        // The file keeps either its synced or its latest size. Unwritten parts read as zeros.
        if durable.isEmpty || Bool.random(using: &random) { result.resize(to: live.count) }
        for range in unsynced {
            for start in stride(
                from: range.lowerBound / sector * sector, to: range.upperBound, by: sector)
            where Bool.random(using: &random) {
                let end = min(start + sector, live.count, result.count)
                if start < end { result.replaceSubrange(start..<end, with: live[start..<end]) }
            }
        }
        live = result
        durable = result
        unsynced = []
    }
}

extension [UInt8] {
    fileprivate mutating func resize(to count: Int) {
        if count < self.count {
            removeLast(self.count - count)
        } else {
            // Not `repeatElement`: unoptimized and under a sanitizer it takes seconds a megabyte.
            append(contentsOf: [UInt8](repeating: 0, count: count - self.count))
        }
    }
}

private final class SimulatedFile: LogFile {
    private let disk: SimulatedDisk
    let name: String
    private let number: Int

    init(disk: SimulatedDisk, name: String, number: Int) {
        self.disk = disk
        self.name = name
        self.number = number
    }

    private func withFile<Value: Sendable>(_ body: (inout SimulatedDisk.File) -> Value) -> Value {
        disk.state.withLock { state in
            guard var file = state.files.removeValue(forKey: number) else {
                preconditionFailure("\(name) did not survive the crash")
            }
            defer { state.files[number] = file }
            return body(&file)
        }
    }

    func size() throws(DiskError) -> Int { withFile { $0.live.count } }

    func read(_ range: Range<Int>) throws(DiskError) -> [UInt8] {
        withFile { Array($0.live[range.clamped(to: 0..<$0.live.count)]) }
    }

    func write(_ bytes: [UInt8], at offset: Int) throws(DiskError) {
        let isFailing = disk.state.withLock { state -> Bool in
            guard let left = state.writesUntilFailure else { return false }
            state.writesUntilFailure = left > 1 ? left - 1 : nil
            return left <= 1
        }
        let written = isFailing ? bytes.count / 2 : bytes.count
        withFile { file in
            if file.live.count < offset + written { file.live.resize(to: offset + written) }
            file.live.replaceSubrange(offset..<offset + written, with: bytes[..<written])
            file.unsynced.append(offset..<offset + written)
        }
        if isFailing { throw DiskError(.write, file: name, code: SystemCode.noSpace) }
    }

    func sync() throws(DiskError) {
        let isFailing = disk.state.withLock { state -> Bool in
            state.syncCount += 1
            guard let left = state.syncsUntilFailure else { return false }
            state.syncsUntilFailure = max(left - 1, 1)
            return left <= 1
        }
        withFile { file in
            // Copy only the unsynced ranges: copying whole segments would make tests slow.
            if !isFailing {
                file.durable.resize(to: file.live.count)
                for range in file.unsynced {
                    file.durable.replaceSubrange(range, with: file.live[range])
                }
            }
            // As on Linux, a failed sync marks the data clean too, so no later sync writes it.
            file.unsynced = []
        }
        if isFailing { throw DiskError(.sync, file: name, code: SystemCode.inputOutput) }
    }

    func truncate(to bytes: Int) throws(DiskError) {
        withFile { file in
            file.live.resize(to: bytes)
            file.unsynced = file.unsynced.map { $0.clamped(to: 0..<bytes) }
        }
    }
}
