import Catalogue
import Core
import Raft
import Synchronization

/// One Raft group's state machine (its catalogue store) and the thread that writes to it. A *lane*
/// is a job queue with a thread of its own. ``GroupRunner`` submits the jobs; the thread applies
/// all queued entries in one transaction and reports back through the ``HostInbox``.
///
/// While the replica is suspended (damaged, or waiting to be rebuilt), jobs stay queued. The queue
/// is bounded because the Raft core limits how many unapplied entries it hands out.
final class ApplyLane: Sendable {
    struct Item: Sendable {
        var entry: RaftEntry
        /// Called with the result, on the apply thread; `nil` if no proposer waits on this node.
        var done: ConsensusCompletion?
    }

    enum Job: Sendable {
        case apply([Item])
        case checkpoint
        /// Runs on the apply thread even for a large store. Submitted when a background checkpoint
        /// finds damage, so that the apply thread hits the same error and suspends the replica.
        case blockingCheckpoint
        case install(ReceivedSnapshot)
    }

    enum Report: Hashable, Sendable {
        case applied(LogPosition)
        /// `storeBytes` is roughly the size that a snapshot would have.
        case checkpointed(durable: LogIndex, storeBytes: Int)
        case installed(SnapshotMark)
        /// The lane was suspended or resumed.
        case healthChanged
    }

    private struct State {
        var jobs: [Job] = []
        var isScheduled = false
        var isEnded = false
        var health = ReplicaHealth()
        /// The last entry that the Raft core knows as applied.
        var position: UInt64
        /// Entries up to this index are skipped, because a rebuild has put them in the store
        /// without the Raft core's knowledge.
        var skipsThrough: UInt64 = 0
        /// The applied index at which `updateSpare` last succeeded.
        var spareIndex: UInt64?
        var installCount: Int = 0
    }

    let range: RangeID
    let store: any CatalogueStore
    let thread: DiskThread
    /// Set while a snapshot is verified, which takes as long as reading all of it.
    private let isInstalling = Atomic(false)
    let changeWaiters: ChangeWaiters
    private let inbox: HostInbox
    private let observer: any ConsensusObserver
    private let state: Mutex<State>
    /// Runs a large store's checkpoints on another thread; `nil` for the system range, and for a
    /// store without a file.
    private let checkpointer: Checkpointer?
    /// The term and membership recorded in the store, or about to be with the current batch.
    private let note: Mutex<StoreNote>

    /// - Parameter position: The applied index to start from; `nil` takes the store's. A suspended
    ///   store cannot supply it.
    init(
        range: RangeID, store: any CatalogueStore, note: StoreNote, inbox: HostInbox,
        observer: any ConsensusObserver, health: ReplicaHealth = ReplicaHealth(),
        position: LogIndex? = nil
    ) {
        state = Mutex(
            State(
                health: health,
                position: position?.rawValue ?? store.appliedIndex))
        self.range = range
        self.store = store
        changeWaiters = ChangeWaiters(revision: store.changeRevision)
        self.note = Mutex(note)
        self.inbox = inbox
        self.observer = observer
        self.thread = DiskThread(name: "apply-\(range.rawValue)", jobCountMax: 16)
        let file: SQLiteStore? = range == .system ? nil : store as? SQLiteStore
        checkpointer = file.map { Checkpointer($0, of: range) }
        file?.delegateCheckpoints { [weak self] in self?.checkpointInBackground() }
    }

    var health: ReplicaHealth { state.withLock { $0.health } }
    var position: UInt64 { state.withLock { $0.position } }
    /// How often a snapshot has replaced the store's content.
    var installCount: Int { state.withLock { $0.installCount } }

    /// ``DiskThread/progress``, for stall detection. Installing a snapshot does not count as a
    /// stall, because the node cannot lead meanwhile.
    var progress: UInt64? { isInstalling.load(ordering: .relaxed) ? nil : thread.progress }

    func updateHealth(_ change: (inout ReplicaHealth) -> Void) {
        state.withLock { change(&$0.health) }
    }

    /// Runs `body` on the apply thread, between two batches.
    func onThread(_ body: @escaping @Sendable () throws -> Void) async throws {
        try await thread.run(body)
    }

    func submit(_ job: Job) {
        let (isTaken, isFirst) = state.withLock { state -> (Bool, Bool) in
            if state.isEnded { return (false, false) }
            state.jobs.append(job)
            guard !state.isScheduled else { return (true, false) }
            state.isScheduled = true
            return (true, true)
        }
        if isFirst { _ = thread.offer { self.run() } }
        if !isTaken { Self.respondUncertain([job]) }
    }

    /// Responds `uncertain` to the proposers of entries that are committed but will not be applied
    /// here in time. A retry with the same command id gets the result.
    private static func respondUncertain(_ jobs: [Job]) {
        for case .apply(let items) in jobs {
            for item in items { item.done?(.uncertain) }
        }
    }

    /// Discards the queued jobs, waits for the running one, and stops the thread.
    ///
    /// - Parameter isClosing: Whether to close the store as well.
    func end(isClosing: Bool) async {
        Self.respondUncertain(takeAll())
        await checkpointer?.end()
        try? await thread.run { [store] in if isClosing { store.close() } }
        thread.stop()
    }

    /// Marks the lane as ended and returns the queued jobs.
    private func takeAll() -> [Job] {
        state.withLock { state in
            state.isEnded = true
            let jobs = state.jobs
            state.jobs = []
            return jobs
        }
    }

    // MARK: On the apply thread

    /// Replaces the content of a suspended store. Entries that the snapshot has will be skipped.
    ///
    /// - Parameter discarded: The path at which to keep the old file; `nil` deletes it.
    func replace(with snapshot: ReceivedSnapshot, keepingOldAt discarded: String?) throws {
        let index = snapshot.mark.position.index.rawValue
        guard health.isSuspended else { throw ReplacementError.notQuarantined }
        guard index >= position else { throw ReplacementError.behind }
        isInstalling.store(true, ordering: .relaxed)
        defer { isInstalling.store(false, ordering: .relaxed) }
        try adopt(store.replace(withSnapshot: snapshot.path, keepingOldAt: discarded), of: snapshot)
        state.withLock { $0.skipsThrough = index }
    }

    /// Ends the suspension, after ``replace(with:keepingOldAt:)``.
    func resume() {
        updateHealth { $0 = ReplicaHealth() }
        inbox.post(.applied(range, .healthChanged))
        observer.applied(range, index: store.appliedIndex)
        // An empty job makes the thread run the jobs that were queued during the suspension.
        submit(.apply([]))
    }

    private func run() {
        while true {
            let (jobs, isSuspended) = state.withLock { state in
                var jobs: [Job] = []
                if !state.isEnded { swap(&jobs, &state.jobs) }
                if jobs.isEmpty || state.health.isSuspended { state.isScheduled = false }
                return (jobs, state.health.isSuspended)
            }
            if jobs.isEmpty { return }
            if isSuspended { return requeue(Self.merged(jobs)) }
            perform(Self.merged(jobs))
        }
    }

    /// Merges consecutive apply jobs, so that they share one transaction.
    private static func merged(_ jobs: [Job]) -> [Job] {
        var merged: [Job] = []
        var items: [Item] = []
        for job in jobs {
            if case .apply(let more) = job {
                items.append(contentsOf: more)
                continue
            }
            if !items.isEmpty { merged.append(.apply(items)) }
            items = []
            merged.append(job)
        }
        return items.isEmpty ? merged : merged + [.apply(items)]
    }

    /// Returns jobs to the front of the queue while the replica is suspended. Their proposers get
    /// `uncertain` at once instead of waiting for a rebuild.
    private func requeue(_ jobs: [Job]) {
        Self.respondUncertain(jobs)
        let held = jobs.map { job -> Job in
            guard case .apply(let items) = job else { return job }
            return .apply(items.map { Item(entry: $0.entry, done: nil) })
        }
        state.withLock { if !$0.isEnded { $0.jobs.insert(contentsOf: held, at: 0) } }
    }

    private func perform(_ jobs: [Job]) {
        var jobs = jobs
        for number in jobs.indices {
            thread.noteProgress()
            do throws(CatalogueError) {
                switch jobs[number] {
                case .apply(let items):
                    let new = skippingKnown(items)
                    jobs[number] = .apply(new)
                    try apply(new)
                case .checkpoint where checkpointer?.isNeeded == true: checkpointInBackground()
                case .checkpoint, .blockingCheckpoint: try checkpoint()
                case .install(let snapshot): try install(snapshot)
                }
            } catch {
                return fail(Array(jobs[number...]), with: error)
            }
        }
    }

    /// Suspends the replica if it is damaged. Any other error stops the host.
    ///
    /// - Parameter jobs: The job that failed, followed by those queued behind it.
    private func fail(_ jobs: [Job], with error: CatalogueError) {
        if case .install = jobs[0] {
            // Any damage is in the snapshot, which the leader sends again after a restart.
        } else if case .damaged = error {
            updateHealth {
                $0.isSuspended = true
                $0.damage = "\(error)"
            }
            requeue(jobs)
            inbox.post(.applied(range, .healthChanged))
            return inbox.report(error, of: range)
        }
        // The lane applies nothing more, so queued and future proposers get `uncertain`.
        Self.respondUncertain(jobs + takeAll())
        inbox.post(.failed(.whileRunning(range, error)))
    }

    /// Reports entries that a rebuild has already put in the store as applied. Returns the rest.
    private func skippingKnown(_ items: [Item]) -> [Item] {
        let through = state.withLock { $0.skipsThrough }
        let known = items.prefix { $0.entry.index.rawValue <= through }
        guard let last = known.last?.entry.position else { return items }
        Self.respondUncertain([.apply(Array(known))])
        state.withLock { $0.position = last.index.rawValue }
        inbox.post(.applied(range, .applied(last)))
        return Array(items.dropFirst(known.count))
    }

    private func checkpoint() throws(CatalogueError) {
        let durable: UInt64 = try store.checkpoint()
        try updateSpare()
        report(durable: durable)
    }

    private func checkpointInBackground() {
        checkpointer?.start { [self] result in
            switch result {
            case .success(let durable): report(durable: durable)
            case .failure(.damaged): submit(.blockingCheckpoint)
            case .failure(let error): fail([.checkpoint], with: error)
            }
        }
    }

    private func report(durable: UInt64) {
        let index = LogIndex(rawValue: durable)
        inbox.post(.applied(range, .checkpointed(durable: index, storeBytes: store.byteCount)))
    }

    /// Keeps a *spare*, a second copy of the system range's file, while this node is its only
    /// voter: nothing can be served without that range, and it is small. The spare is written
    /// before the log is truncated, so the log can always be replayed onto it.
    private func updateSpare() throws(CatalogueError) {
        guard range == .system, let store = store as? SQLiteStore, store.hasChecksums,
            state.withLock({ $0.spareIndex }) != store.appliedIndex
        else { return }
        do {
            let isAlone = note.withLock { $0.membership.voters.count } == 1
            try isAlone ? store.writeSpare() : store.removeSpare()
            state.withLock { $0.spareIndex = store.appliedIndex }
        } catch {
            // Truncating the log frees space, and the next checkpoint tries again.
            guard case .full = error else { throw error }
        }
    }

    private func apply(_ items: [Item]) throws(CatalogueError) {
        guard let last = items.last?.entry.position else { return }
        let note = note.withLock { note -> StoreNote? in
            var next = note
            next.term = last.term
            for item in items {
                if case .membership(let membership) = item.entry.payload {
                    next.membership = membership
                }
            }
            defer { note = next }
            return next == note ? nil : next
        }
        let entries = items.map {
            CatalogueEntry(index: $0.entry.index.rawValue, payload: $0.entry.command)
        }
        let results = try store.apply(entries, note: note?.bytes)
        state.withLock { $0.position = last.index.rawValue }
        precondition(results.count == items.count, "one result for each entry")
        inbox.post(.applied(range, .applied(last)))
        let responses = Mutation.isOnForTest(.swapResults) ? results.reversed() : results
        for (item, result) in zip(items, responses) { item.done?(.done(result)) }
        changeWaiters.advance(to: store.changeRevision)
        observer.applied(range, index: last.index.rawValue)
    }

    private func install(_ snapshot: ReceivedSnapshot) throws(CatalogueError) {
        isInstalling.store(true, ordering: .relaxed)
        defer { isInstalling.store(false, ordering: .relaxed) }
        try adopt(store.install(snapshot: snapshot.path), of: snapshot)
        let index = snapshot.mark.position.index.rawValue
        state.withLock {
            $0.position = index
            $0.skipsThrough = 0
            $0.health.damage = nil
        }
        inbox.post(.applied(range, .installed(snapshot.mark)))
        observer.applied(range, index: index)
    }

    /// Checks that the installed content matches the snapshot's header, and adopts its term and
    /// membership.
    private func adopt(
        _ found: CatalogueSnapshot, of snapshot: ReceivedSnapshot
    ) throws(CatalogueError) {
        let index = snapshot.mark.position.index.rawValue
        let expected = StoreNote(
            term: snapshot.mark.position.term, membership: snapshot.mark.membership)
        guard found.appliedIndex == index, StoreNote(bytes: found.note) == expected else {
            throw .damaged(
                path: snapshot.path,
                detail:
                    "a snapshot at entry \(found.appliedIndex) was announced as \(snapshot.mark.position)"
            )
        }
        note.withLock { $0 = expected }
        state.withLock { $0.installCount += 1 }
        changeWaiters.advance(to: store.changeRevision)
    }
}

extension RaftEntry {
    /// The payload for the state machine; empty for Raft's no-op and membership entries.
    package var command: [UInt8] {
        if case .command(let bytes) = payload { bytes } else { [] }
    }
}
