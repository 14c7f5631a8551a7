import ChunkStore
import ClusterView
import Core
import Logging
import Messages
import NodeSettings
import Wire

/// The lifecycle of the chunk store. The node opens it, serves requests from it and runs its
/// background jobs. If its files are changed from outside, the node closes and reopens it (decision
/// 36). Heartbeats continue meanwhile.
///
/// *Damage* (`store.damage`) is the record that the store may have lost copies, which lasts until
/// they are fetched from other nodes. *File damage* is the kind that also requires a reopening.
extension StorageNode {
    /// - Parameter fileDamage: When reopening, the damage that the store found before it was
    ///   closed.
    func open(after fileDamage: String?) async throws -> ChunkStore {
        let store = try await ChunkStore.open(
            directory: configuration.directory + "/chunks",
            capacityBytes: configuration.capacityBytes, keptFreeBytes: configuration.keptFreeBytes,
            name: configuration.nodeName,
            clocks: dependencies.clocks, simulated: configuration.simulatedStore)
        store.divideMemory(by: dependencies.memoryDivisor)
        if let fileDamage { await store.recordDamage(fileDamage) }
        do {
            try await files.checkStoreIdentity(store)
        } catch {
            // A full disk must not keep the node from serving; the next start tries again.
            dependencies.logger.warning(
                "cannot record the chunk store's identity", metadata: ["error": "\(error)"])
        }
        do {
            try await CorruptChunks.load(into: store, from: files)
        } catch {
            await store.close()
            throw error
        }
        for problem in store.problems { dependencies.logger.warning("\(problem)") }
        self.store.withLock { $0 = store }
        if store.damage != nil { noteDamageFound() }
        return store
    }

    /// Counts the finding, and requests a census: the coordinators' check that every referenced
    /// chunk is on its replica nodes.
    private func noteDamageFound() {
        damageCount.add(1)
        census.request()
    }

    func makePuller(for store: ChunkStore) -> ChunkPuller {
        var puller = ChunkPuller(
            store: store, gate: gate, pool: dependencies.pool, slots: copySlots,
            budget: repairBudget, clocks: dependencies.clocks, logger: dependencies.logger)
        if let disk = dependencies.disk { puller.sharedPool = disk.sharedPool }
        return puller
    }

    /// Serves requests from `store` from now on.
    ///
    /// - Returns: The puller of this store, which the background jobs share with the request
    ///   handlers.
    func setRoutes(for store: ChunkStore) -> ChunkPuller {
        let puller = makePuller(for: store)
        var routes = WireRoutes()
        routes.on(
            ChunkService.methods,
            ChunkService(
                store: store, gate: gate, puller: puller, logger: dependencies.logger,
                direct: configuration.settings[.data.directReads]
                    ? dependencies.server.directSessions : nil
            ))
        routes.onMessage(.chunkReadAhead) { ChunkSender.readAhead($1, store: store) }
        routes.on(.scrub) { [weak self] call in
            guard let self else { return call.fail(WireFailure(.unavailable)) }
            call.respond { try await self.handleScrub(try $0.decode()) }
        }
        dependencies.server.setRoutes(routes)
        return puller
    }

    /// Runs the background jobs until cancelled, and reopens the store whenever its files are
    /// damaged.
    ///
    /// - Throws: ``FailedDisk`` if the disk fails, or if the store needs reopening too often.
    func runStoreJobs(_ first: ChunkPuller) async throws {
        var puller = first
        var reopened: [UInt64] = []
        while true {
            let reason = try await runJobsUntilDamage(with: puller)
            let now = dependencies.clocks.monotonic.milliseconds
            reopened.removeAll { $0 + StorageNodeLimits.reopenWindowMilliseconds <= now }
            reopened.append(now)
            guard reopened.count <= StorageNodeLimits.reopensMax else {
                throw FailedDisk(reason: reason)
            }
            dependencies.logger.error(
                "a file of the chunk store was changed from outside: opening the store again",
                metadata: ["damage": "\(reason)"])
            reopening.withLock { $0 = (reason, puller.store.usage) }
            store.withLock { $0 = nil }
            await puller.store.close()
            try await dependencies.clocks.sleep(for: StorageNodeLimits.reopenPause)
            try await files.checkDirectory()
            diskMark.noteReopened()
            puller = setRoutes(for: try await open(after: reason))
            reopening.withLock { $0 = nil }
        }
    }

    /// Runs the background jobs of one store: dropping strays (copies of partitions that have moved
    /// away), the sweep of unreferenced chunks, replacing corrupt copies, adding checksums to the
    /// index, the scrub (which verifies every copy), and fetching missing copies.
    ///
    /// - Returns: The damage that ended them.
    private func runJobsUntilDamage(with puller: ChunkPuller) async throws -> String {
        let store = puller.store
        let me = configuration.node
        let clocks = dependencies.clocks
        let logger = dependencies.logger
        let strays = StrayChunks(
            me: me, store: store, gate: gate, pool: dependencies.pool, clocks: clocks,
            logger: logger,
            graceMilliseconds: configuration.strayGraceMilliseconds)
        let corrupt = CorruptChunks(
            me: me, store: store, gate: gate, puller: puller, census: census,
            clocks: clocks, logger: logger)
        let sweep = sweep(of: store)
        let conversion = IndexConversion(
            store: store, hasMap: { self.hasMap },
            raiseDirectoryFormat: dependencies.raiseDirectoryFormat,
            report: { note in self.indexNote.withLock { $0 = note } }, clocks: clocks,
            logger: logger)
        async let _: Void = conversion.run()
        return try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            group.addTask { try await strays.run() }
            group.addTask { try await sweep.run() }
            group.addTask { try await corrupt.run() }
            if let checkSchedule = configuration.checkSchedule {
                let scrub = ChunkScrub(
                    store: store, corrupt: corrupt, schedule: checkSchedule,
                    progress: scrubProgress,
                    verifiedCount: scrubbed, clocks: clocks, logger: logger)
                let missing = MissingChunks(
                    me: me, store: store, gate: gate, puller: puller, schedule: checkSchedule,
                    census: census,
                    isAcceptedAndFresh: { self.isAcceptedAndFresh }, recovered: recovered,
                    clocks: clocks, logger: logger)
                group.addTask { try await scrub.run() }
                group.addTask { try await missing.run() }
            }
            group.addTask { try await self.maintain(store) }
            // Without an error, a job ends only for damage or when it is cancelled.
            try await group.next()
            guard let damage = store.fileDamage else { throw CancellationError() }
            return damage
        }
    }

    /// Does the periodic housekeeping. Returns when the store has found damage to its files.
    private func maintain(_ store: ChunkStore) async throws {
        while true {
            try await dependencies.clocks.tick(every: StorageNodeLimits.maintenancePause)
            try await files.checkDirectory()
            await store.maintain()
            if store.fileDamage != nil { return }
            // Exit, so that a restart recovers from what is really on the disk (decision 22). If
            // that fails too, the node sends no heartbeats and its copies are rebuilt elsewhere.
            if let failure = store.failure { throw FailedDisk(reason: failure) }
            if await diskMark.detectRollback(in: store) {
                dependencies.logger.error("the disk is an older copy: repairing from other nodes")
                noteDamageFound()
            }
            await saveState(of: store, isFinal: false)
        }
    }

    /// Saves the disk mark (the counter that reveals a rolled-back disk), the list of corrupt
    /// copies and the scrub's position. Only the first of consecutive failures is logged, and the
    /// next call retries.
    ///
    /// - Parameter isFinal: The node is stopping, so the position is saved even if it is not due.
    func saveState(of store: ChunkStore, isFinal: Bool) async {
        var failure: String?
        do {
            try await diskMark.advance(with: store)
            try await CorruptChunks.save(from: store, to: files)
            try await scrubProgress.save(isUrgent: isFinal)
        } catch {
            failure = "\(error)"
        }
        let isNew = saveFailure.withLock { last in
            defer { last = failure }
            return last == nil
        }
        guard isNew, let failure else { return }
        dependencies.logger.warning(
            "cannot save the node's state files", metadata: ["error": "\(failure)"])
    }

    private func sweep(of store: ChunkStore) -> ChunkSweep {
        ChunkSweep(
            me: configuration.node, store: store,
            sweepClient: SweepClient(client: follower.client(), clocks: dependencies.clocks),
            probe: TombstoneProbe(pool: dependencies.pool, logger: dependencies.logger),
            map: { [follower] in follower.state }, isFresh: { [follower] in follower.isFresh },
            pause: ChunkSweep.pause(age: configuration.settings[.data.sweepAge]), swept: swept,
            lastCount: lastSweep, clocks: dependencies.clocks, logger: dependencies.logger,
            examined: sweepExamined)
    }

    /// The scrub's progress and settings; `nil` while the store is not open, or without a scrub.
    package var scrubStatus: ProtoScrubReply? {
        guard let store = openStore, let checkSchedule = configuration.checkSchedule else {
            return nil
        }
        return .with {
            $0.state = scrubProgress.value
            $0.isRunning = $0.state.isRunning(interval: checkSchedule.scrubInterval)
            $0.storedChunks = UInt64(store.usage.chunkCount)
            $0.corruptChunks = UInt64(store.corruptChunks.count)
            $0.intervalMs = Int64(checkSchedule.scrubInterval?.wholeMilliseconds ?? 0)
            $0.bytesPerSecond = UInt64(checkSchedule.scrubBytesPerSecond)
        }
    }

    private func handleScrub(_ request: ProtoScrubRequest) async throws -> ProtoScrubReply {
        if request.start { scrubProgress.change { $0.request(at: dependencies.clocks.wall) } }
        guard let status = scrubStatus else {
            throw WireFailure(.unavailable, "the chunk store is being opened")
        }
        return status
    }
}
