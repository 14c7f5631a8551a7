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

/// A storage node: stores chunks on one disk, serves them to gateways, and copies them to the nodes
/// that the cluster map assigns them to.
///
/// This type owns the node's components, joins the cluster and sends heartbeats. It runs until the
/// surrounding service group stops. `StorageNode+Store.swift` opens the chunk store and runs the
/// background jobs.
package final class StorageNode: Service {
    /// The identity and settings of one storage node.
    package struct Configuration: Sendable {
        package var node: NodeID
        package var nodeName: String
        /// The `host:port` at which other nodes connect to this one.
        package var address: String
        package var zone: String
        package var version: String
        package var directory: String
        /// The configured capacity. With `nil`, it is derived from the size of the disk.
        package var capacityBytes: Int?
        /// Free space that chunks must leave for a coordinator on the same file system.
        package var keptFreeBytes = 0
        /// How long chunks are kept after their partition has moved to other nodes.
        package var strayGraceMilliseconds: UInt64 = 60_000
        package var settings: NodeSettings
        /// `nil` turns off the scrub (which verifies every local copy) and the replica comparison
        /// (which fetches missing ones), for simulations that check that the cluster is correct
        /// without them.
        package var checkSchedule: CheckSchedule?
        /// The newest feature version that this binary supports. Simulations override it to act as
        /// another release.
        package var featureVersion = FeatureVersion.current
        /// In simulations, the replacement for the store's files.
        package var simulatedStore: ChunkStore.SimulatedStore?

        package init(
            node: NodeID, nodeName: String, address: String, zone: String, version: String,
            directory: String, capacityBytes: Int?, settings: NodeSettings = NodeSettings()
        ) {
            self.node = node
            self.nodeName = nodeName
            self.address = address
            self.zone = zone
            self.version = version
            self.directory = directory
            self.capacityBytes = capacityBytes
            self.settings = settings
            checkSchedule = CheckSchedule(settings)
        }
    }

    /// The services that the process provides to the node: networking, clocks, discovery and
    /// callbacks.
    package struct Dependencies: Sendable {
        /// Outgoing connections to other nodes.
        package var pool: WirePool
        package var server: WireServer
        package var addresses: AddressBook
        package var clocks: any Clocks
        package var logger: Logger
        /// Returns the addresses of coordinators that discovery has found.
        package var seeds: @Sendable () async -> [String]
        /// Returns the current problems with discovery or the certificate. Every heartbeat carries
        /// them.
        package var problems: @Sendable () -> [String] = { [] }
        /// Whether the periodic test of the disk has failed or hangs.
        package var isDiskFaulty: @Sendable () -> Bool = { false }
        /// Set if this node is one of several disks in its process (`DATA_PATHS`).
        package var disk: Disk?
        /// The cluster in `node.json`, if this node belongs to one.
        package var cluster: ClusterID?
        /// Called when a new node has found its cluster, before it serves any request.
        package var clusterIsKnown: @Sendable (ClusterID) throws -> Void
        /// Raises the data directory's format so that older releases refuse to open it. Blocks.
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
    let dependencies: Dependencies
    /// Keeps this node's view of the cluster state, including the map, in step with the leader.
    let follower: ClusterFollower
    /// Admits or refuses chunk writes according to the map.
    let gate: WriteGate
    package let repairBudget: RepairBudget
    /// Limits the concurrent chunk transfers from other nodes to this one.
    let copySlots: CopySlots
    /// `nil` before the store is first opened, and while it is being reopened.
    let store = Mutex<ChunkStore?>(nil)
    /// Set while the store is being reopened: the damage that caused it, and the last known usage.
    let reopening = Mutex<(reason: String, usage: ChunkStoreUsage)?>(nil)
    let files: NodeFiles
    /// A durable counter that reveals a disk that was restored from an older snapshot.
    let diskMark: DiskMark
    /// This node's requests for a census, the coordinators' check of all referenced chunks.
    let census: CensusRequests
    let scrubProgress: ScrubProgress
    /// The last error from saving the disk mark, the scrub's position or the list of corrupt
    /// copies.
    let saveFailure = Mutex<String?>(nil)
    /// Why the chunk index has no page checksums yet, for `dstnode status`.
    let indexNote = Mutex<String?>(nil)
    let damageCount = ChunkCount()
    private let heartbeats = Mutex<Heartbeats?>(nil)
    private let capacity = Mutex(AdvertisedCapacity())
    private let diskStall = Mutex(DiskStall())
    private let probeSchedule = Mutex(ProbeSchedule())
    /// The reason given to ``depart(_:)``; `nil` without a termination notice.
    private let departureReason = Mutex<String?>(nil)
    private let departureMarker: DepartureMarker
    /// The sweep deletes chunks that the catalogue does not reference. These three are its counts
    /// of deleted and examined chunks, and the result of its last round.
    let swept = ChunkCount()
    let sweepExamined = ChunkCount()
    let lastSweep = LastSweepCount()
    let scrubbed = ChunkCount()
    let recovered = ChunkCount()
    /// The on-disk copy of the cluster's encrypted key ring.
    let keyRing: KeyRingCopy
    private let isStopping = Atomic(false)
    /// Why the cluster refused this node's heartbeats, if it did.
    private let refusal = Mutex<String?>(nil)

    package init(_ configuration: Configuration, on dependencies: Dependencies) {
        StorageNodeLimits.check()
        self.configuration = configuration
        self.dependencies = dependencies
        gate = WriteGate(me: configuration.node, clocks: dependencies.clocks)
        repairBudget = RepairBudget(
            bytesPerSecond: configuration.settings[.data.repairRate], clocks: dependencies.clocks,
            sharing: dependencies.disk?.repairRate)
        copySlots = CopySlots(divisor: dependencies.memoryDivisor)
        files = NodeFiles(directory: configuration.directory)
        diskMark = DiskMark(files)
        keyRing = KeyRingCopy(directory: configuration.directory, logger: dependencies.logger)
        census = CensusRequests(clocks: dependencies.clocks)
        scrubProgress = ScrubProgress(files, clocks: dependencies.clocks)
        departureMarker = DepartureMarker(directory: configuration.directory)
        let mark = HighWaterMark(directory: configuration.directory, logger: dependencies.logger) {
            dependencies.disk?.savesMarkLazily() ?? false
        }
        follower = ClusterFollower(
            pool: dependencies.pool, addresses: dependencies.addresses, clocks: dependencies.clocks,
            logger: dependencies.logger,
            seeds: dependencies.seeds, mark: mark,
            featureVersion: configuration.featureVersion,
            diskCount: dependencies.disk?.diskCount ?? 1)
        dependencies.server.incarnation.raise(to: dependencies.pool.incarnation.value)
    }

    /// Whether this node can serve requests: its store is open, it is registered in the cluster,
    /// and it is in contact with the leader.
    package func isReady() async -> Bool {
        problem == nil && !isStopping.load(ordering: .relaxed)
            && store.withLock { $0 != nil } && isAcceptedAndFresh
            && follower.state.nodes[configuration.node] != nil
    }

    /// Whether the node is in contact with the leader, and the leader has accepted a heartbeat of
    /// this process. Acceptance shows that the process is not a clone of another node.
    var isAcceptedAndFresh: Bool {
        follower.isFresh && heartbeats.withLock { $0 }?.isAccepted == true
    }

    /// Whether the store is open, which is the part of startup that needs no other node.
    package var isOpen: Bool { store.withLock { $0 != nil } }

    /// The fatal problem, if any: the disk has failed, or the cluster has refused this node.
    package var problem: String? {
        // Damage to the store's files is not fatal, because the store is reopened.
        refusal.withLock { $0 } ?? openStore.flatMap { $0.fileDamage == nil ? $0.failure : nil }
    }

    /// Why the node is not ready, as text for operators; `nil` if it is ready.
    package func unreadiness() async -> String? {
        if await isReady() { return nil }
        if isStopping.load(ordering: .relaxed) { return "the node is stopping" }
        if let reason = reopening.withLock({ $0?.reason }) { return Self.reopeningText(reason) }
        return problem ?? follower.problem.map { "no contact with the cluster leader: \($0)" }
            ?? (follower.isFresh ? admissionBlocker : nil) ?? "not part of the cluster yet"
    }

    /// Why this new node cannot yet replace an old one in its auto-scaling group; `nil` once it is
    /// ready and has its share of the partitions.
    package func launchBlocker() async -> String? {
        await unreadiness() ?? follower.state.storageLaunchBlocker(of: configuration.node)
    }

    /// Asks the cluster to drain this node because its machine is about to be terminated. The
    /// request lasts as long as this process: a later process on the same disk asks to be undrained
    /// (see ``DepartureMarker``).
    ///
    /// - Parameter reason: Shown to operators in `dstnode status`.
    package func depart(_ reason: String) {
        departureReason.withLock { $0 = reason }
        let heartbeats = heartbeats.withLock { $0 }
        // Record only a drain that this node starts, so that a restart does not undo an operator's
        // drain.
        if heartbeats?.lastStatus.membership == .member {
            departureMarker.write(dependencies.logger)
        }
        heartbeats?.drain()
    }

    /// Why it is not yet safe to terminate this departing node; `nil` if it is safe.
    package var departureBlocker: String? {
        guard let status = heartbeats.withLock({ $0 })?.lastStatus,
            status.wasDrainRequested
        else { return "no contact with the cluster leader" }
        if status.partitions == 0 {
            // Until the drain has begun, the cluster may still assign partitions to this node.
            let mayGetSome = status.membership == .member || status.membership == .lost
            return mayGetSome ? "the cluster has not started draining it yet" : nil
        }
        return "it holds \(status.partitions) partitions"
            + (status.membership == .draining
                ? "" : ", and too few other storage nodes could take them")
            + (status.drainRefusal.isEmpty ? "" : "; \(status.drainRefusal)")
    }

    /// The store while it is open, for code that inspects the node from within its process.
    package var openStore: ChunkStore? { store.withLock { $0 } }

    /// Whether the periodic write that tests the disk is due. Call it at each opportunity for one.
    package func takesProbe() -> Bool {
        let counters = diskStall.withLock { $0.isStalled } ? nil : openStore?.counters
        return probeSchedule.withLock {
            $0.isDue(
                counters, repairDelayMilliseconds: gate.map.repairDelayMilliseconds,
                now: dependencies.clocks.monotonic)
        }
    }

    /// This node's current view of the cluster.
    package var map: ClusterState { gate.map }
    /// Whether that view is of a cluster yet. Cheaper than a copy of the view.
    package var hasMap: Bool { gate.hasMap }

    /// The number of chunk writes in flight, plus removals of strays (copies of partitions that
    /// have moved to other nodes).
    package var writesInFlight: Int { gate.inFlightCount }

    /// The number of transfers in flight from other nodes to this one.
    package var copiesInFlight: Int { copySlots.takenCount }

    /// The store's usage and counters; `nil` while it is not open.
    package var storeStatistics: (usage: ChunkStoreUsage, counters: ChunkStoreCounters)? {
        store.withLock { $0 }.map { ($0.usage, $0.counters) }
    }

    /// The number of unreferenced chunks that the sweep has deleted since the process started.
    package var sweptChunks: UInt64 { swept.chunks }
    package var sweepExaminedChunks: UInt64 { sweepExamined.chunks }
    /// Whether the last round of the sweep found too many unreferenced chunks to delete any.
    package var isSweepBraked: Bool { lastSweep.problem(in: gate.map) != nil }
    /// The number of copies that the scrub has read and found good.
    package var scrubbedChunks: UInt64 { scrubbed.chunks }
    /// The number of copies that were missing here and have been fetched from other nodes.
    package var recoveredChunks: UInt64 { recovered.chunks }

    /// How often disk damage (a possible loss of stored copies) was found since the process
    /// started, and whether a repair is pending.
    package var damage: (count: UInt64, isPending: Bool) {
        (damageCount.chunks, reopening.withLock { $0 != nil } || openStore?.damage != nil)
    }

    package func run() async throws {
        do {
            try await diskMark.load()
            let store = try await announcingSlowStart { try await open(after: nil) }
            try DiskSpaceCheck.check(
                store.usage, path: configuration.directory,
                isAutomatic: configuration.capacityBytes == nil,
                isMember: dependencies.cluster != nil)
            if let problem = DiskSpaceCheck.problem(store.usage) {
                dependencies.logger.warning("\(problem)")
            }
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
        dependencies.server.setRoutes(WireRoutes())
        heartbeats.withLock { $0 = nil }
        // Closing can block, so it happens outside the lock.
        withExtendedLifetime(store.withLock { $0.take() }) {}
    }

    /// On a new node, waits until discovery has found the cluster.
    private func join() async throws {
        if dependencies.cluster != nil { return }
        let finder = ClusterFinder(
            pool: dependencies.pool, addresses: dependencies.addresses, clocks: dependencies.clocks,
            logger: dependencies.logger,
            seeds: dependencies.seeds,
            onWaiting: follower.setWaitReason)
        let cluster = try await cancelWhenGracefulShutdown { try await finder.findCluster() }
        try dependencies.clusterIsKnown(cluster)
    }

    /// Follows the cluster map, sends heartbeats and serves requests until shutdown or a fatal
    /// error.
    private func serve(_ store: ChunkStore) async throws {
        let heartbeats = Heartbeats(
            node: .of(configuration, dependencies.disk), pool: dependencies.pool,
            follower: follower,
            logger: dependencies.logger,
            report: { [self] in report() }, onAccepted: { [gate] in gate.noteHeartbeatAck($0) },
            onReply: { [diskMark, census] request, reply in
                diskMark.noteReply(reply.diskMark)
                if request.wantsCensus, reply.isCensusRequested { census.noteAccepted() }
            })
        self.heartbeats.withLock { $0 = heartbeats }
        if departureReason.withLock({ $0 }) != nil { heartbeats.drain() }
        follower.observe { [gate, server = dependencies.server, pool = dependencies.pool] state in
            // Make the server refuse the same peers as the pool: coordinators from before the last
            // restore or recovery, which have a lower incarnation number.
            server.incarnation.raise(to: pool.incarnation.value)
            gate.updateMap(state)
            server.setExpelled(state.removedNodes)
        }
        follower.observe { [keyRing] in keyRing.update($0) }
        follower.observeConfirmations { [gate] in gate.noteMapConfirmed($0) }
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
            group.addTask { try await self.runStoreJobs(puller) }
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

    /// Shuts down gracefully: refuses new chunks, sends the shutdown notice, and waits for the
    /// writes in flight.
    private func stop(_ heartbeats: Heartbeats) async {
        isStopping.store(true, ordering: .relaxed)
        gate.stop()
        await heartbeats.sendShutdownNotice()
        let isDrained = await gate.waitForWrites(atMost: StorageNodeLimits.stopWait)
        if !isDrained {
            dependencies.logger.warning("writes were still in flight when the node stopped")
        }
        guard let store = openStore else { return }
        let reported = diskMark.value
        await saveState(of: store, isFinal: true)
        // The notice is a heartbeat, so a second one reports the final disk mark.
        if diskMark.value != reported { await heartbeats.sendShutdownNotice() }
    }

    private static func reopeningText(_ reason: String) -> String {
        "disk damage (\(reason)): the chunk store is being checked and opened again"
    }

    /// Builds the contents of the next heartbeat.
    private func report() -> Heartbeats.Report {
        // `reopening` is set before the store is cleared, and cleared after the store is back.
        // Reading it on both sides of `openStore` therefore catches a concurrent reopening.
        let before = reopening.withLock { $0 }
        let store = openStore
        let reopening = reopening.withLock { $0 } ?? before
        let usage = store?.usage ?? reopening?.usage
        let isDeparting = departureReason.withLock { $0 != nil }
        var report = Heartbeats.Report()
        report.capacityBytes = capacity.withLock { capacity in
            if let usage {
                capacity.update(measured: usage.capacityBytes, now: dependencies.clocks.monotonic)
            }
            return capacity.bytes.map { UInt64($0) }
        }
        report.usedBytes = UInt64(usage?.usedBytes ?? 0)
        report.freeBytes = UInt64(usage?.freeBytes ?? 0)
        report.fileSystemFreeBytes = store.map { UInt64(clamping: $0.fileSystemFreeBytes) }
        if let sizes = store?.sizes {
            report.sizeMix = SizeMix(sizes, copies: gate.map.replicationFactor)
        }
        report.refusesWrites =
            isStopping.load(ordering: .relaxed) || store == nil || store?.failure != nil
            || report.freeBytes < StorageNodeLimits.freeBytesMin
        if heartbeats.withLock({ $0 })?.lastStatus.membership == .member, !isDeparting {
            departureMarker.remove()
        }
        report.cancelsDrain = departureMarker.exists && !isDeparting
        report.diskMark = diskMark.value
        report.wantsCensus = census.takeForHeartbeat()
        report.problems = store?.problems ?? [Self.reopeningText(reopening?.reason ?? "")]
        if let problem = usage.flatMap(DiskSpaceCheck.problem) { report.problems.append(problem) }
        let progress = store?.threadProgress ?? []
        if let stall = diskStall.withLock({ $0.sample(progress) }) { report.problems.append(stall) }
        report.problems += dependencies.problems()
        if let disk = dependencies.disk {
            report.typedProblems = disk.outages()
            report.notes += disk.notes()
        }
        keyRing.describe(in: &report)
        if let note = indexNote.withLock({ $0 }) { report.notes.append(note) }
        if let problem = lastSweep.problem(in: gate.map) { report.problems.append(problem) }
        if let reason = departureReason.withLock({ $0 }) {
            report.problems.append("\(reason): \(departureBlocker ?? "it is safe to terminate")")
        }
        return report
    }
}

/// The store can accept no more writes. The node exits; a restart may recover it.
package struct FailedDisk: Error, CustomStringConvertible {
    package let reason: String
    package var description: String { "the disk failed: \(reason)" }
}

extension ProtoNode {
    static func of(
        _ configuration: StorageNode.Configuration, _ disk: StorageNode.Disk?
    ) -> Self {
        .with {
            $0.id = configuration.node.data
            $0.name = configuration.nodeName
            $0.role = .storage
            $0.address = configuration.address
            $0.zone = configuration.zone
            if let disk {
                $0.machine = disk.machine
                $0.disk = disk.path
            }
            $0.membership = .member
            $0.version = configuration.version
            $0.featureVersionMax = UInt32(configuration.featureVersion)
        }
    }
}
