import Catalogue
import ClusterView
import Core
import Foundation
import Logging
import NIOCore
import Raft
import RaftLog
import Synchronization

/// Runs all Raft groups of one coordinator, one for each range of the catalogue. Thread-safe. See
/// <doc:Consensus>.
///
/// The groups are confined to one event loop (``HostLoop``). A proposal hops to the loop, from
/// there to the log's thread and back, and then to the group's apply thread, which responds. Each
/// hop carries all queued work as one batch.
package final class RaftHost: Sendable {
    package struct Configuration: Sendable {
        package struct Group: Sendable {
            package var range: RangeID
            /// The initial membership if this node is one of those that formed the cluster; `nil`
            /// if a leader will add it.
            package var firstMembership: Membership?
            /// Opens the state machine; may block.
            package var open: @Sendable () throws -> any CatalogueStore
            /// Reopens a store whose file is damaged; `nil` if the store has no file.
            package var reopen: (@Sendable (StoreOpening) throws -> SQLiteStore)?

            package init(
                range: RangeID, firstMembership: Membership?,
                open: @escaping @Sendable () throws -> any CatalogueStore
            ) {
                self.range = range
                self.firstMembership = firstMembership
                self.open = open
            }
        }

        /// When the state machines are made durable, so that the log may be truncated.
        package struct Checkpoints: Hashable, Sendable {
            /// After this many bytes of entries.
            package var bytes = 16 << 20
            /// After this long, if anything was applied.
            package var intervalMilliseconds: UInt64 = 60_000
            /// Applied entries to keep in the log. A follower within that lag needs no snapshot.
            package var keptEntries = RaftHostLimits.entriesKeptMax
            package init() {}
        }

        package var me: NodeID
        /// Holds `raft-log/` and `snapshots/`; the stores must be on the same file system.
        package var directory: String
        package var groups: [Group]
        /// Timeouts and flow-control windows. Its `id` is replaced by `me`.
        package var raft: RaftConfiguration
        package var checkpoints = Checkpoints()
        package var readerCount = RaftHostLimits.readerCount
        /// Whether to spread the ranges' leaders over the coordinators.
        package var isBalancing = true
        package var balanceMilliseconds = RaftHostLimits.balanceMilliseconds
        /// How often the loop checks whether checkpoints or balancing are due.
        package var maintenanceMilliseconds = RaftHostLimits.maintenanceMilliseconds
        package var seed: UInt64
        /// Replaces `raft-log/` in tests.
        package var logDisk: (any LogDisk)?
        package var segmentBytes = RaftLogLimits.segmentBytes
        /// Whether the free space reserved for the log is so small that writes could use it up
        /// between two rounds of maintenance. The loop then measures it more often.
        package var hasSmallReserve = false
        /// Whether the timer runs less often while no group has another member.
        package var slowsDownAlone = false
        /// The free bytes on the disk of `directory`; `nil` if unknown. May block.
        package var freeBytes: @Sendable () -> Int?
        /// The size of that disk; 0 if unknown. May block.
        package var diskBytes: @Sendable () -> Int = { 0 }

        package init(me: NodeID, directory: String, groups: [Group], seed: UInt64) {
            self.me = me
            self.directory = directory
            self.groups = groups
            self.seed = seed
            self.raft = RaftConfiguration(id: me)
            raft.tailBytesMax = ProcessMemory.cache(raft.tailBytesMax, atLeast: raft.appendBytesMax)
            self.freeBytes = { DataDirectory.freeBytes(at: directory) }
        }

        var diskSpace: HostDiskSpace {
            HostDiskSpace(freeBytes: freeBytes, segmentBytes: segmentBytes)
        }
    }

    package let ranges: [RangeID]
    let handles: [RangeID: GroupHandle]
    let inbox: HostInbox
    let readers: ReaderPool
    let clocks: any Clocks
    let counters: HostCounters
    /// One for each coordinator that has replied since this process started.
    let replyTimes = Mutex<[NodeID: MonotonicTime]>([:])
    /// Receives snapshots from other coordinators; `sender` sends them.
    let receiver: SnapshotReceiver
    let sender: SnapshotSender
    /// Confirms with another replica that a refused write's chunk is unreferenced.
    let refusalCheck: Mutex<RefusalCheck?> = Mutex(nil)
    /// Set while a snapshot is sent to rebuild another node's replica. Only one is sent at a time.
    let isSendingReplacement = Atomic(false)
    let me: NodeID
    let directory: String
    package let diskBytes: @Sendable () -> Int
    package let eventLoop: any EventLoop
    /// The file in which ``recordCommitted()`` saves the groups' applied positions, so that a
    /// restart knows which entries were committed.
    let highWaterMark: HighWaterMark
    /// The free bytes of each coordinator whose disk is too full for more objects.
    let lowSpaceNodes = Mutex<[NodeID: UInt64]>([:])
    private let loop: NIOLoopBoundBox<HostLoop?>
    /// The Raft log that all groups share, with its thread.
    let log: LogLane
    let snapshotThread: DiskThread
    private let snapshotJobs: AsyncStream<SnapshotJob>
    /// Yields the error that stops the groups, which ``run()`` throws.
    private let failures: AsyncStream<RaftHostError>
    private let failureContinuation: AsyncStream<RaftHostError>.Continuation
    private let isClosed = Atomic<Bool>(false)

    fileprivate init(_ parts: Parts) {
        ranges = parts.opened.map(\.range)
        handles = parts.handles
        inbox = parts.inbox
        readers = parts.readers
        clocks = parts.clocks
        counters = parts.counters
        receiver = parts.receiver
        me = parts.me
        directory = parts.directory
        diskBytes = parts.diskBytes
        highWaterMark = parts.mark
        eventLoop = parts.eventLoop
        loop = parts.loop
        log = parts.log
        snapshotThread = parts.snapshotThread
        sender = parts.sender
        snapshotJobs = parts.snapshotJobs
        failures = parts.failures
        failureContinuation = parts.failureContinuation
    }

    /// Whether this node leads the group and has applied an entry of its own term.
    package func isLeader(_ range: RangeID) -> Bool { handles[range]?.state.isServing ?? false }

    package var isBehind: Bool { handles.values.contains { $0.state.isBehind } }

    package var memberships: [(leader: NodeID?, voters: [NodeID])] {
        handles.values.map(\.state).map { ($0.leader, $0.voters) }
    }

    package var metrics: RaftHostMetrics { counters.value }

    // MARK: Lifecycle

    /// Runs the groups until cancelled, then closes everything.
    ///
    /// - Throws: ``RaftHostError`` if the groups cannot continue. The process must then stop.
    package func run() async throws {
        var failure: RaftHostError?
        await withTaskGroup(of: Void.self) { group in
            group.addTask { [sender, snapshotJobs] in await sender.run(snapshotJobs) }
            group.addTask { await self.recordCommitted() }
            for await error in failures {
                failure = error
                break
            }
            group.cancelAll()
        }
        await close()
        if let failure { throw failure }
    }

    /// Ends the groups, completes all requests, makes the stores durable and closes them.
    package func close() async { await end(isClosing: true) }

    /// For tests: stops without closing the stores, like a power cut. Unsynced data is lost if the
    /// simulated disk drops it.
    package func kill() async { await end(isClosing: false) }

    private func end(isClosing: Bool) async {
        guard !isClosed.exchange(true, ordering: .sequentiallyConsistent) else { return }
        failureContinuation.finish()
        refusalCheck.withLock { $0 = nil }
        let loop = loop
        _ = try? await eventLoop.submit {
            loop.value?.end()
            loop.value = nil
        }.get()
        for range in ranges { handles[range]?.lane.changeWaiters.close() }
        await log.end()
        await withTaskGroup(of: Void.self) { group in
            for range in ranges {
                group.addTask { await self.handles[range]?.lane.end(isClosing: isClosing) }
            }
        }
        readers.stop()
        snapshotThread.stop()
    }
}

// MARK: - Opening

/// The components that `open` creates, from which both the host and its loop are built.
private struct Parts: Sendable {
    var me: NodeID
    var directory: String
    var diskBytes: @Sendable () -> Int
    var mark: HighWaterMark
    var opened: [OpenedGroup]
    var handles: [RangeID: GroupHandle]
    var inbox: HostInbox
    var readers: ReaderPool
    var clocks: any Clocks
    var counters: HostCounters
    var receiver: SnapshotReceiver
    var eventLoop: any EventLoop
    var loop: NIOLoopBoundBox<HostLoop?>
    var log: LogLane
    var snapshotThread: DiskThread
    var sender: SnapshotSender
    var snapshotJobs: AsyncStream<SnapshotJob>
    var jobContinuation: AsyncStream<SnapshotJob>.Continuation
    var failures: AsyncStream<RaftHostError>
    var failureContinuation: AsyncStream<RaftHostError>.Continuation
}

extension RaftHost {
    /// Opens the log and the stores and starts the groups, which replay the entries that the stores
    /// lack.
    ///
    /// - Throws: ``RaftHostError`` if the node must not start.
    package static func open(
        _ configuration: Configuration, transport: any RaftTransport, clocks: any Clocks,
        eventLoop: any EventLoop, observer: any ConsensusObserver, logger: Logger
    ) async throws -> RaftHost {
        RaftHostLimits.check()
        let thread = DiskThread(name: "raft-snapshots", jobCountMax: 1_024)
        let (log, opened) = try await openFiles(configuration, on: thread, logger: logger)
        let loop = NIOLoopBoundBox<HostLoop?>.makeEmptyBox(
            valueType: HostLoop.self, eventLoop: eventLoop)
        let inbox = HostInbox { eventLoop.execute { loop.value?.drain() } }
        var handles: [RangeID: GroupHandle] = [:]
        for group in opened {
            let lane = ApplyLane(
                range: group.range, store: group.store, note: group.note, inbox: inbox,
                observer: observer, health: group.health, position: group.applied.index)
            handles[group.range] = GroupHandle(range: group.range, lane: lane)
        }
        let (jobs, jobContinuation) = AsyncStream.makeStream(
            of: SnapshotJob.self,
            bufferingPolicy: .bufferingOldest(RaftHostLimits.snapshotJobsMax))
        let (failures, failureContinuation) = AsyncStream.makeStream(
            of: RaftHostError.self, bufferingPolicy: .bufferingOldest(1))
        let directory = configuration.directory + "/snapshots"
        let parts = Parts(
            me: configuration.me, directory: configuration.directory,
            diskBytes: configuration.diskBytes,
            mark: HighWaterMark(directory: configuration.directory, logger: logger), opened: opened,
            handles: handles, inbox: inbox,
            readers: ReaderPool(
                count: configuration.readerCount, eventLoop: eventLoop, inbox: inbox),
            clocks: clocks,
            counters: HostCounters(),
            receiver: SnapshotReceiver(
                directory: directory, ranges: Set(handles.keys), inbox: inbox, thread: thread,
                clocks: clocks),
            eventLoop: eventLoop, loop: loop,
            log: LogLane(log, diskSpace: configuration.diskSpace, inbox: inbox),
            snapshotThread: thread,
            sender: SnapshotSender(
                directory: directory, handles: handles, transport: transport, inbox: inbox,
                thread: thread, diskSpace: configuration.diskSpace, clocks: clocks, logger: logger),
            snapshotJobs: jobs, jobContinuation: jobContinuation, failures: failures,
            failureContinuation: failureContinuation)
        try await thread.run { try parts.receiver.clearDirectory() }
        try await start(parts, configuration, transport, observer, logger)
        // On a sole voter, this checkpoint writes a second copy of the system range's file, from
        // which a damaged one can be restored.
        if let system = handles[.system], system.store.hasChecksums {
            system.lane.submit(.checkpoint)
        }
        return RaftHost(parts)
    }

    private static func start(
        _ parts: Parts, _ configuration: Configuration, _ transport: any RaftTransport,
        _ observer: any ConsensusObserver, _ logger: Logger
    ) async throws {
        var raft = configuration.raft
        raft.id = configuration.me
        let settings = raft
        try await parts.eventLoop.submit {
            let now = parts.clocks.monotonic
            let groups = parts.opened.compactMap { group -> GroupRunner? in
                guard let handle = parts.handles[group.range] else { return nil }
                var recovery = group.recovery
                if let known = parts.mark.value.positions.first(where: {
                    $0.range == group.range.rawValue
                }) {
                    recovery.committed = LogPosition(known)
                }
                let node = RaftNode(
                    configuration: settings, recovery: recovery,
                    seed: configuration.seed ^ UInt64(group.range.rawValue)
                        &* 0x9E37_79B9_7F4A_7C15,
                    now: now)
                return GroupRunner(
                    handle: handle, node: node, applied: group.applied,
                    logFirst: group.recovery.firstIndex, policy: configuration.checkpoints,
                    balanceMilliseconds: configuration.balanceMilliseconds, now: now)
            }
            let loop = HostLoop(
                me: configuration.me, groups: groups,
                tickMilliseconds: max(1, settings.heartbeatMilliseconds / 2),
                maintenanceMilliseconds: configuration.maintenanceMilliseconds,
                isBalancing: configuration.isBalancing,
                hasSmallReserve: configuration.hasSmallReserve,
                slowsDownAlone: configuration.slowsDownAlone,
                in: HostLoop.Dependencies(
                    eventLoop: parts.eventLoop, inbox: parts.inbox, log: parts.log,
                    diskSpace: configuration.diskSpace, readers: parts.readers,
                    transport: transport,
                    clocks: parts.clocks, observer: observer, logger: logger,
                    snapshots: parts.jobContinuation, counters: parts.counters,
                    fail: { parts.failureContinuation.yield($0) }))
            parts.loop.value = loop
            loop.start(parts.loop)
        }.get()
    }
}
