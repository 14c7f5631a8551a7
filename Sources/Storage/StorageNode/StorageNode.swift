import ChunkStore
import ClusterView
import Core
import Logging
import Messages
import NIOCore
import NodeSettings
import Placement
import ServiceLifecycle
import Synchronization
import Wire

/// One storage node: keeps chunks, serves them, copies them where the cluster map wants them. Runs
/// until the surrounding service group stops.
package final class StorageNode: Service {
    package struct Configuration: Sendable {
        package var node: NodeID
        package var label: String
        /// host:port that other nodes dial.
        package var address: String
        package var zone: String
        package var version: String
        package var directory: String
        /// `nil`: it follows the disk.
        package var capacityBytes: Int?
        /// Free space that chunks leave to a coordinator on the same file system.
        package var keptFreeBytes = 0
        /// How long chunks stay after their partition has moved away.
        package var strayGraceMilliseconds: UInt64 = 60_000
        package var settings: NodeSettings
        /// `nil` in simulations of what must be right without it.
        package var care: Care?
        /// The newest that this binary supports: another's, in simulations.
        package var featureVersion = FeatureVersion.current
        /// In simulations: what takes the place of the store's files.
        package var simulatedStore: ChunkStore.SimulatedStore?

        package init(
            node: NodeID, label: String, address: String, zone: String, version: String,
            directory: String, capacityBytes: Int?, settings: NodeSettings = NodeSettings()
        ) {
            self.node = node
            self.label = label
            self.address = address
            self.zone = zone
            self.version = version
            self.directory = directory
            self.capacityBytes = capacityBytes
            self.settings = settings
            care = Care(settings)
        }
    }

    /// What the node stands on.
    package struct Foundation: Sendable {
        package var pool: WirePool
        package var server: WireServer
        package var addresses: AddressBook
        package var clocks: any Clocks
        package var logger: Logger
        /// Addresses of coordinators, by discovery.
        package var seeds: @Sendable () async -> [String]
        /// What is wrong now with discovery or the certificate: told with every heartbeat.
        package var problems: @Sendable () -> [String] = { [] }
        /// `nil` without DATA_PATHS.
        package var disk: Disk?
        /// The cluster in `node.json`, if this node belongs to one.
        package var cluster: ClusterID?
        /// Told once the cluster is found, before anything is served.
        package var clusterIsKnown: @Sendable (ClusterID) throws -> Void
        /// Keeps older releases from the data directory. Blocks.
        package var raiseDirectoryFormat: @Sendable () throws -> Void = {}

        package init(
            pool: WirePool, server: WireServer, addresses: AddressBook, clocks: any Clocks,
            logger: Logger, seeds: @escaping @Sendable () async -> [String], cluster: ClusterID?,
            clusterIsKnown: @escaping @Sendable (ClusterID) throws -> Void
        ) {
            self.pool = pool
            self.server = server
            self.addresses = addresses
            self.clocks = clocks
            self.logger = logger
            self.seeds = seeds
            self.cluster = cluster
            self.clusterIsKnown = clusterIsKnown
        }
    }

    let configuration: Configuration
    let base: Foundation
    let follower: ClusterFollower
    let gate: WriteGate
    package let repairBudget: RepairBudget
    let copySlots: CopySlots
    /// `nil` before it is open, and while it is opened again.
    let store = Mutex<ChunkStore?>(nil)
    /// The damage for which the store is being opened again, and its usage before that.
    let reopening = Mutex<(reason: String, usage: ChunkStoreUsage)?>(nil)
    let files: NodeFiles
    let diskMark: DiskMark
    let census: CensusRequests
    let scrubProgress: ScrubProgress
    /// Why the disk mark, the scrub's position or the list of corrupt copies was not written.
    let saveFailure = Mutex<String?>(nil)
    let indexNote = Mutex<String?>(nil)
    let damageCount = ChunkCount()
    private let heartbeats = Mutex<Heartbeats?>(nil)
    private let capacity = Mutex(AdvertisedCapacity())
    private let diskStall = Mutex(DiskStall())
    private let departure = Mutex<String?>(nil)
    private let announcement: DepartureNote
    let swept = ChunkCount()
    let sweepExamined = ChunkCount()
    let lastSweep = LastSweepCount()
    let scrubbed = ChunkCount()
    let recovered = ChunkCount()
    let keyRing: KeyRingCopy
    private let isStopping = Atomic(false)
    private let refusal = Mutex<String?>(nil)

    package init(_ configuration: Configuration, on base: Foundation) {
        StorageNodeLimits.check()
        self.configuration = configuration
        self.base = base
        gate = WriteGate(me: configuration.node, clocks: base.clocks)
        repairBudget = RepairBudget(
            bytesPerSecond: configuration.settings[.data.repairRate], clocks: base.clocks,
            sharing: base.disk?.repairRate)
        copySlots = CopySlots(divisor: base.memoryDivisor)
        files = NodeFiles(directory: configuration.directory)
        diskMark = DiskMark(files)
        keyRing = KeyRingCopy(directory: configuration.directory, logger: base.logger)
        census = CensusRequests(clocks: base.clocks)
        scrubProgress = ScrubProgress(files, clocks: base.clocks)
        announcement = DepartureNote(directory: configuration.directory)
        follower = ClusterFollower(
            pool: base.pool, addresses: base.addresses, clocks: base.clocks, logger: base.logger,
            seeds: base.seeds,
            mark: HighWaterMark(directory: configuration.directory, logger: base.logger),
            featureVersion: configuration.featureVersion)
        base.server.incarnation.raise(to: base.pool.incarnation.value)
    }

    /// Whether this node can serve: its store is open, it is part of the cluster and hears the
    /// leader.
    package func isReady() async -> Bool {
        problem == nil && !isStopping.load(ordering: .relaxed)
            && store.withLock { $0 != nil } && isCurrent
            && follower.state.nodes[configuration.node] != nil
    }

    /// Whether the leader has accepted this process, which is then no clone, and is in contact.
    var isCurrent: Bool { follower.isFresh && heartbeats.withLock { $0 }?.isAccepted == true }

    /// Whether the disk is read: all that needs no other node.
    package var isOpen: Bool { store.withLock { $0 != nil } }

    /// Why the node is of no use any more: a failed disk, or the cluster will not have it.
    package var problem: String? {
        // Damage to its files is no such reason: the store is opened again.
        refusal.withLock { $0 } ?? openStore.flatMap { $0.fileDamage == nil ? $0.failure : nil }
    }

    /// Why it is not ready, for operators; `nil` where it is.
    package func unreadiness() async -> String? {
        if await isReady() { return nil }
        if isStopping.load(ordering: .relaxed) { return "the node is stopping" }
        if let reason = reopening.withLock({ $0?.reason }) { return Self.reopeningText(reason) }
        return problem ?? follower.problem.map { "no contact with the cluster leader: \($0)" }
            ?? (follower.isFresh ? admissionObstacle : nil) ?? "not part of the cluster yet"
    }

    /// Its machine is about to go: asks the cluster to move its partitions elsewhere. For as long
    /// as this process lives: another one that finds the disk asks to be taken back.
    ///
    /// - Parameter reason: For operators; the status shows it.
    package func depart(_ reason: String) {
        departure.withLock { $0 = reason }
        let heartbeats = heartbeats.withLock { $0 }
        // What an operator drains stays drained.
        if heartbeats?.lastStanding.membership == .member { announcement.write(base.logger) }
        heartbeats?.drain()
    }

    /// What is still only safe while this node is there; `nil` where it may go.
    package var keepsIt: String? {
        guard let standing = heartbeats.withLock({ $0 })?.lastStanding,
            standing.isOfLeaving
        else { return "no contact with the cluster leader" }
        if standing.partitions == 0 {
            // Until the cluster knows that it drains, it may be given some.
            let mayGetSome = standing.membership == .member || standing.membership == .lost
            return mayGetSome ? "the cluster has not started draining it yet" : nil
        }
        return "it holds \(standing.partitions) partitions"
            + (standing.membership == .draining
                ? "" : ", and too few other storage nodes could take them")
            + (standing.drainRefusal.isEmpty ? "" : "; \(standing.drainRefusal)")
    }

    /// The store, once it is open: for whoever looks into a node from within its process.
    package var openStore: ChunkStore? { store.withLock { $0 } }

    /// The cluster as this node knows it.
    package var map: ClusterState { gate.map }

    /// Chunks that are being written or dropped.
    package var writesUnderWay: Int { gate.underWayCount }

    /// Chunks that are being copied here from other nodes.
    package var copiesUnderWay: Int { copySlots.takenCount }

    /// Disk figures, once the store is open.
    package var figures: (usage: ChunkStoreUsage, counters: ChunkStoreCounters)? {
        store.withLock { $0 }.map { ($0.usage, $0.counters) }
    }

    /// Chunks that this node has removed because nothing named them.
    package var sweptChunks: UInt64 { swept.chunks }
    package var sweepExaminedChunks: UInt64 { sweepExamined.chunks }
    /// Whether the last round of the sweep found too many unreferenced chunks to delete any.
    package var isSweepBraked: Bool { lastSweep.problem(in: gate.map) != nil }
    /// Copies that the scrub has read and found good.
    package var scrubbedChunks: UInt64 { scrubbed.chunks }
    /// Copies that were missing here, and were made again.
    package var recoveredChunks: UInt64 { recovered.chunks }

    /// How often damage was found since the start, and whether its repair is pending.
    package var damage: (count: UInt64, isPending: Bool) {
        (damageCount.chunks, reopening.withLock { $0 != nil } || openStore?.damage != nil)
    }

    package func run() async throws {
        do {
            let store = try await open(after: nil)
            try DiskRoom.check(
                store.usage, path: configuration.directory,
                isAutomatic: configuration.capacityBytes == nil, isMember: base.cluster != nil)
            if let problem = DiskRoom.problem(store.usage) { base.logger.warning("\(problem)") }
            try await diskMark.load()
            try await scrubProgress.load()
            try await join()
            try await serve(store)
        } catch {
            await openStore?.close()
            throw error
        }
        await openStore?.close()
    }

    /// Closes the store's files after ``run()``, so that its disk can be unmounted.
    package func releaseFiles() {
        base.server.setRoutes(WireRoutes())
        heartbeats.withLock { $0 = nil }
        // Closing can block, so it happens outside the lock.
        withExtendedLifetime(store.withLock { $0.take() }) {}
    }

    private func join() async throws {
        if base.cluster != nil { return }
        let finder = ClusterFinder(
            pool: base.pool, addresses: base.addresses, clocks: base.clocks, logger: base.logger,
            seeds: base.seeds,
            waits: follower.waits)
        let cluster = try await cancelWhenGracefulShutdown { try await finder.findCluster() }
        try base.clusterIsKnown(cluster)
    }

    private func serve(_ store: ChunkStore) async throws {
        let heartbeats = Heartbeats(
            node: .of(configuration, base.disk), pool: base.pool, follower: follower,
            logger: base.logger,
            report: { [self] in report() }, heard: { [gate] in gate.heard($0) },
            answered: { [diskMark, census] request, reply in
                diskMark.noteReply(reply.diskMark)
                if request.wantsCensus, reply.isCensusRequested { census.noteAccepted() }
            })
        self.heartbeats.withLock { $0 = heartbeats }
        if departure.withLock({ $0 }) != nil { heartbeats.drain() }
        follower.observe { [gate, server = base.server, pool = base.pool] state in
            server.incarnation.raise(to: pool.incarnation.value)
            gate.take(state)
            server.setExpelled(state.expelled)
        }
        follower.observe { [keyRing] in keyRing.take($0) }
        follower.observeConfirmations { [gate] in gate.confirmed($0) }
        let puller = setRoutes(for: store)
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { await self.follower.run() }
            group.addTask {
                do {
                    try await self.waitForAdmission()
                    try await heartbeats.run()
                } catch let error as HeartbeatRefused {
                    self.refusal.withLock { $0 = error.reason }
                    throw error
                }
            }
            group.addTask { try await self.keep(puller) }
            group.addTask {
                try? await gracefulShutdown()
                await self.stop(heartbeats)
                throw CancellationError()
            }
            do {
                while try await group.next() != nil {}
            } catch is CancellationError {
                group.cancelAll()
            }
        }
    }

    /// Refuses new chunks, tells the cluster, and lets the writes that have begun end.
    private func stop(_ heartbeats: Heartbeats) async {
        isStopping.store(true, ordering: .relaxed)
        gate.stop()
        await heartbeats.leave()
        let isDrained = await gate.drained(atMost: StorageNodeLimits.stopWait)
        if !isDrained {
            base.logger.warning("writes were still in flight when the node stopped")
        }
        guard let store = openStore else { return }
        let reported = diskMark.value
        await saveState(of: store, isFinal: true)
        if diskMark.value != reported { await heartbeats.leave() }
    }

    private static func reopeningText(_ reason: String) -> String {
        "disk damage (\(reason)): the chunk store is being checked and opened again"
    }

    private func report() -> Heartbeats.Report {
        // In this order: `reopening` is set before the store goes, and cleared after it is back.
        let before = reopening.withLock { $0 }
        let store = openStore
        let reopening = reopening.withLock { $0 } ?? before
        let usage = store?.usage ?? reopening?.usage
        let isDeparting = departure.withLock { $0 != nil }
        var report = Heartbeats.Report()
        report.capacityBytes = capacity.withLock { capacity in
            if let usage {
                capacity.update(measured: usage.capacityBytes, now: base.clocks.monotonic)
            }
            return capacity.bytes.map { UInt64($0) }
        }
        report.usedBytes = UInt64(usage?.usedBytes ?? 0)
        report.freeBytes = UInt64(usage?.freeBytes ?? 0)
        report.fileSystemFreeBytes = store.map { UInt64(clamping: $0.fileSystemFreeBytes) }
        if let sizes = store?.sizes {
            let map = gate.map
            report.sizeMix = SizeMix(
                sizes, copies: map.replicationFactor, featureVersion: map.featureVersion)
        }
        report.refusesWrites =
            isStopping.load(ordering: .relaxed) || store == nil || store?.failure != nil
            || report.freeBytes < StorageNodeLimits.freeBytesMin
        if heartbeats.withLock({ $0 })?.lastStanding.membership == .member, !isDeparting {
            announcement.remove()
        }
        report.isBack = announcement.isThere && !isDeparting
        report.diskMark = diskMark.value
        report.wantsCensus = census.takeForHeartbeat()
        report.problems = store?.problems ?? [Self.reopeningText(reopening?.reason ?? "")]
        if let problem = usage.flatMap(DiskRoom.problem) { report.problems.append(problem) }
        let progress = store?.threadProgress ?? []
        if let stall = diskStall.withLock({ $0.sample(progress) }) { report.problems.append(stall) }
        report.problems += base.problems()
        if let disk = base.disk {
            report.notes += disk.notes()
            report.omitsMachine = activeFeatureVersion < FeatureVersion.interoperability
        }
        keyRing.describe(in: &report)
        if let note = indexNote.withLock({ $0 }) { report.notes.append(note) }
        if let problem = lastSweep.problem(in: gate.map) { report.problems.append(problem) }
        if let reason = departure.withLock({ $0 }) {
            report.problems.append("\(reason): \(keepsIt ?? "it is safe to terminate")")
        }
        return report
    }
}

/// The store takes nothing more. The node stops; another start may do.
package struct FailedDisk: Error, CustomStringConvertible {
    package let reason: String
    package var description: String { "the disk failed: \(reason)" }
}

extension ProtoNode {
    fileprivate static func of(
        _ configuration: StorageNode.Configuration, _ disk: StorageNode.Disk?
    ) -> Self {
        .with {
            $0.id = configuration.node.data
            $0.label = configuration.label
            $0.role = .storage
            $0.address = configuration.address
            $0.zone = configuration.zone
            if let disk {
                $0.machine = disk.machine
                $0.disk = disk.path
            }
            $0.membership = .member
            $0.version = configuration.version
            $0.rules = UInt32(configuration.featureVersion)
        }
    }
}
