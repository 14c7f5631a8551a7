import Catalogue
import Core
import Foundation
import RaftLog

/// One node of a simulated cluster: a machine with its disks, and the process on it, which can
/// crash and restart.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
final class SimulatedNode: @unchecked Sendable {
    let name: String
    let role: NodeRole
    let zone: String
    /// The listen address. A restart sometimes changes it, for coordinators only after formation.
    private(set) var address: String
    let time: SimulatedTime
    let network: SimulatedNetwork
    let home: String
    let settings: ClusterSimulation.Settings
    let monitor: ClusterMonitor
    /// The disk of the Raft log. It outlives the process.
    private(set) var logDisk: SimulatedDisk
    /// The disk of a storage node's chunks. It outlives the process.
    private(set) var chunkDisk: SimulatedChunkDisk
    /// Numbers the node's data directory. Each crash copies what survives into a new one.
    private(set) var generation = 0
    private(set) var process: SimulatedProcess?
    let driftMillionths: Int64
    /// The feature versions that the node's binary supports.
    private(set) var supportedVersions = SupportedFeatureVersions.current
    /// Whether chunks on it were ever damaged.
    private(set) var hasCorruptChunks = false
    /// Chunks that injected disk damage has hit. The cluster cannot know that such a copy is
    /// corrupt or missing before it is read.
    private(set) var damagedChunks: Set<ChunkID> = []
    /// Whether a coordinator's files may be damaged.
    var isCorrupted: Bool = false
    /// A cache of the content last read from each range's file.
    private var contents: [RangeID: (version: DatabaseVersion, content: RangeContent?)] = [:]
    private static let restartMilliseconds: UInt64 = 2_000
    /// The size of a small log disk in segments, which forces the log to free those that it no
    /// longer needs.
    private static let logSegmentsMin = 4

    init(
        _ name: String, _ role: NodeRole, _ time: SimulatedTime,
        _ network: SimulatedNetwork, _ monitor: ClusterMonitor, home: String,
        settings: ClusterSimulation.Settings
    ) {
        self.monitor = monitor
        self.name = name
        self.role = role
        zone = "zone-\(ClusterSimulation.zone(of: name))"
        self.time = time
        self.network = network
        self.home = home + "/" + name
        self.settings = settings
        address = "\(name):9000"
        if role == .coordinator { network.coordinator(name, isAt: address) }
        // Only coordinators apply commands, so the other roles may as well be upgraded first.
        if settings.upgrades { supportedVersions = role == .coordinator ? .floor : .simulatedNext }
        let drift = settings.driftMillionthsMax
        driftMillionths = .random(in: -drift...drift, using: &time.random)
        chunkDisk = Self.emptyDisk(settings)
        logDisk = SimulatedDisk()
        logDisk.heal(capacity: logCapacity)
    }

    var logSegmentBytes: Int {
        // A segment must hold an entry with the whole partition map.
        if settings.partitionCount != nil { return 4 << 20 }
        return time.isTight("logSegmentBytes") ? 128 << 10 : 512 << 10
    }
    var logSegmentCount: Int { logDisk.fileCount }
    private var logCapacity: Int {
        time.isTight("logCapacity") ? Self.logSegmentsMin * logSegmentBytes : .max
    }

    var directory: String { home + "/\(generation)" }
    var isUp: Bool { process != nil }
    /// Whether the process is running and not shutting down.
    var isRunning: Bool { process?.isStopping == false }

    /// The number of snapshot files that a coordinator is sending or has received.
    var snapshotCount: Int {
        (try? FileManager.default.contentsOfDirectory(atPath: directory + "/snapshots").count) ?? 0
    }

    /// The content of a range on a coordinator's disk. It is read again only if the file has
    /// changed.
    ///
    /// - Parameter other: The content of another replica, which is reused if the rows are the same.
    /// - Returns: `nil` if the range has no file yet.
    func content(of range: RangeID, like other: RangeContent? = nil) throws -> RangeContent? {
        guard isCorrupted else { return try read(range, like: other) }
        return process?.consensus?.store(of: range) == nil ? nil : try? read(range, like: other)
    }

    private func read(_ range: RangeID, like other: RangeContent?) throws -> RangeContent? {
        let path = directory + "/catalogue/\(range).sqlite"
        guard let version = DatabaseVersion(path: path) else { return nil }
        if let known = contents[range], known.version == version { return known.content }
        let content = try RangeContent(range, path: path, like: other)
        contents[range] = (version, content)
        return content
    }

    /// A disk on which every third read misses the page cache.
    private static func emptyDisk(_ settings: ClusterSimulation.Settings) -> SimulatedChunkDisk {
        let disk = SimulatedChunkDisk()
        disk.with { $0.uncachedOneIn = 3 }
        disk.with { $0.isCopyOnWrite = settings.isCopyOnWrite }
        return disk
    }

    func start() throws {
        precondition(process == nil, "\(name) runs")
        let mayMove = role != .coordinator || monitor.isFormed
        if generation > 0, mayMove, Int.random(in: 0..<settings.moveOneIn, using: &time.random) == 0
        {
            address = "\(name)-\(generation):9000"
            if role == .coordinator { network.coordinator(name, isAt: address) }
        }
        try FileManager.default.createDirectory(
            atPath: directory, withIntermediateDirectories: true)
        process = try SimulatedProcess(self)
    }

    /// Restarts a process that exited by itself after a delay, as a service manager does. A log
    /// cannot be opened without space for another segment, so a small disk first gets more, as from
    /// an operator.
    func ended(_ ended: SimulatedProcess) {
        time.after(SimulatedTime.milliseconds(Self.restartMilliseconds)) { [self] in
            guard process === ended else { return }
            if logCapacity < .max { logDisk.ensureFreeBytes(2 * logSegmentBytes) }
            do {
                try crash(losesPower: false)
                try start()
            } catch {
                monitor.failed("\(name) does not start again: \(error)")
            }
        }
    }

    /// Simulates `kill -9`, or a power cut, after which only synced data is sure to survive.
    func crash(losesPower: Bool) throws(PowerCutError) {
        guard let process else { return }
        self.process = nil
        let before = directory
        generation += 1
        let deadDisk = chunkDisk
        if losesPower {
            try SimulatedFiles.powerCut(from: before, to: directory, using: &time.random)
            try SmallFiles.cut(before, to: directory, using: &time.random)
            logDisk.crash(using: &time.random)
            let loss = PowerLoss.allCases.randomElement(using: &time.random) ?? .random
            chunkDisk = chunkDisk.crashed(loss, using: &time.random)
        } else {
            try SimulatedFiles.copy(from: before, to: directory)
            SmallFiles.moveTracking(before, to: directory)
            chunkDisk = chunkDisk.killed()
        }
        end(process, deadDisk, losesPower: losesPower)
        try? FileManager.default.removeItem(atPath: before)
    }

    // MARK: The disk

    /// A coordinator's disk as a volume snapshot has it.
    struct DiskCopy {
        let directory: String
        let log: SimulatedDisk
    }

    func copyDisk() throws(PowerCutError) -> DiskCopy {
        let copy = DiskCopy(directory: home + "/copy", log: logDisk.syncedCopy())
        try SimulatedFiles.copy(from: directory, to: copy.directory)
        return copy
    }

    /// For a coordinator whose process has ended.
    func replaceDisk(with copy: DiskCopy) throws(PowerCutError) {
        generation += 1
        try SimulatedFiles.copy(from: copy.directory, to: directory)
        logDisk = copy.log
    }

    /// Runs an offline tool on a coordinator's directory; the tool fills a new log disk.
    func rebuildDisk(by tool: (_ directory: String, _ log: SimulatedDisk) throws -> Void) throws {
        try FileManager.default.createDirectory(
            atPath: directory, withIntermediateDirectories: true)
        let log = SimulatedDisk()
        try tool(directory, log)
        logDisk = log
    }

    func fillDisk() {
        chunkDisk.fill()
        logDisk.setFreeBytes(0)
        logDisk.failWrite(after: .random(in: 1...8, using: &time.random))
        SimulatedFiles.setFaults(DiskFaults(bytesLeft: 0), under: home)
    }

    /// Makes a single sync of the chunk disk fail.
    func failSync() {
        let place = Int.random(in: 1...8, using: &time.random)
        chunkDisk.with { $0.syncsUntilFailure = place }
    }

    /// Makes syncs fail until the disk is healed. Half of the time, SQLite's uncached reads fail
    /// too.
    func failDisk() {
        chunkDisk.with { $0.failsSyncs = true }
        logDisk.failSync(after: .random(in: 1...8, using: &time.random))
        let faults = DiskFaults(
            failsSyncs: true, dropsDirtyPages: true, failsReads: .random(using: &time.random))
        SimulatedFiles.setFaults(faults, under: home)
    }

    func rot(pages: Int, using random: inout SeededRandom) {
        hasCorruptChunks = true
        damagedChunks.formUnion(chunkDisk.rot(pages: pages, using: &random))
    }

    func loseSegment(using random: inout SeededRandom) {
        damagedChunks.formUnion(chunkDisk.loseSegment(using: &random))
    }

    func healDisk() {
        chunkDisk.heal()
        logDisk.heal(capacity: logCapacity)
        SimulatedFiles.liftFaults(under: home)
    }

    /// Replaces the machine by one with the same name and empty disks.
    func wipe() {
        guard let process else { return }
        self.process = nil
        if settings.upgrades { supportedVersions = .simulatedNext }
        let before = directory
        let deadDisk = chunkDisk
        generation += 1
        logDisk = SimulatedDisk()
        logDisk.heal(capacity: logCapacity)
        chunkDisk = Self.emptyDisk(settings)
        damagedChunks = []
        SmallFiles.forget(before)
        end(process, deadDisk, losesPower: true)
        try? FileManager.default.removeItem(atPath: before)
    }

    /// Tears the node down at the end of the run.
    func end() {
        process?.end()
        process = nil
        SmallFiles.forget(home)
        SimulatedFiles.liftFaults(under: home)
        logDisk = SimulatedDisk()
        chunkDisk.unplug()
    }

    private func end(
        _ process: SimulatedProcess, _ deadDisk: SimulatedChunkDisk, losesPower: Bool
    ) {
        deadDisk.unplug()
        process.end()
        network.disconnect(address, name, resets: !losesPower)
    }
}
