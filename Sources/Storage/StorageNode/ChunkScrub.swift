import ChunkStore
import Core
import Logging
import Messages
import SQLite

/// The scrub: reads every local copy in id order, verifies its checksums and has corrupt ones
/// replaced. It finds corruption in rarely read chunks while their other copies are still good.
///
/// A scheduled round is spread over `SCRUB_INTERVAL`; one that an operator has requested runs at
/// `SCRUB_RATE` bytes per second. Both read a piece of one chunk at a time.
struct ChunkScrub: Sendable {
    let store: ChunkStore
    /// Replaces corrupt copies with good ones from other nodes.
    let corrupt: CorruptChunks
    let schedule: StorageNode.CheckSchedule
    let progress: ScrubProgress
    let verifiedCount: ChunkCount
    let clocks: any Clocks
    let logger: Logger

    /// Runs rounds until cancelled.
    func run() async throws {
        while true {
            try await clocks.tick(every: StorageNodeLimits.scrubPauseMin)
            let round = progress.change { state -> ProtoScrubRound? in
                state.beginIfDue(at: clocks.wall, interval: schedule.scrubInterval)
                return state.isRunning(interval: schedule.scrubInterval) ? state.current : nil
            }
            guard let round else { continue }
            do {
                try await resume(round)
            } catch let error as ChunkStoreError {
                logger.debug("scrub interrupted; retrying", metadata: ["reason": "\(error)"])
            }
        }
    }

    /// Returns when the round is complete, or when a requested one has replaced it.
    private func resume(_ round: ProtoScrubRound) async throws {
        var pace = Pace(
            interval: round.isRequested ? nil : schedule.scrubInterval,
            bytesPerSecond: schedule.scrubBytesPerSecond)
        var pause: Duration?
        let position = ChunkID(bytes: round.position)
        if position == nil { try await verifyIndex() }
        for (partition, start) in store.partitions(from: position) {
            var after = start
            repeat {
                let last = after
                let (chunks, isTruncated) = try await onRepairThreadWithRetry {
                    store throws(ChunkStoreError) in
                    try store.list(partition, after: last, limit: StorageNodeLimits.sweepBatch)
                }
                after = isTruncated ? chunks.last : nil
                for chunk in chunks {
                    guard try await wait(pause ?? .zero, in: round) else { return }
                    let begun: UInt64 = clocks.monotonic.milliseconds
                    let bytes = try await examine(chunk, in: round)
                    pause = pace.pause(
                        after: bytes, of: store.usage.usedBytes,
                        spentMilliseconds: clocks.monotonic.milliseconds - begun)
                }
            } while after != nil
        }
        let finished = progress.change { state -> ProtoScrubRound? in
            guard state.current.isRequested == round.isRequested else { return nil }
            state.finish(at: clocks.wall)
            return state.last
        }
        guard let finished else { return }
        logger.log(
            level: finished.corrupt > 0 ? .warning : finished.isRequested ? .info : .debug,
            "scrub finished",
            metadata: [
                "chunks": "\(finished.chunks)", "corrupt": "\(finished.corrupt)",
                "repaired": "\(finished.repaired)",
            ])
    }

    /// Verifies the pages of the chunk index (a SQLite file), at the scrub's highest rate.
    private func verifyIndex() async throws {
        let step = StorageNodeLimits.indexPagesPerStep
        let pause =
            Duration.seconds(step * SQLiteConnection.pageBytes) / schedule.scrubBytesPerSecond
        for first in stride(from: 1, to: .max, by: step) {
            let hasMore = try await onRepairThreadWithRetry { store throws(ChunkStoreError) in
                try store.verifyIndexPages(first..<first + step)
            }
            guard hasMore else { return }
            try await clocks.sleep(for: pause)
        }
    }

    /// Sleeps for `duration`, or until a requested round replaces `round`.
    ///
    /// - Returns: Whether `round` is still the current one.
    private func wait(_ duration: Duration, in round: ProtoScrubRound) async throws -> Bool {
        var rest = duration
        while progress.value.current.isRequested == round.isRequested {
            try Task.checkCancellation()
            guard rest > .zero else { return true }
            let step = min(rest, StorageNodeLimits.scrubPauseMin)
            try await clocks.sleep(for: step)
            rest -= step
        }
        return false
    }

    /// Verifies one copy, replaces it if it is corrupt, and moves the position past it.
    ///
    /// - Returns: The number of bytes to charge to the pace.
    private func examine(_ chunk: ChunkID, in round: ProtoScrubRound) async throws -> Int {
        var bytes = Limits.encryptedBlockBytes
        var replacement: CorruptChunks.Outcome?
        do {
            let reader = try await onRepairThreadWithRetry { store throws(ChunkStoreError) in
                try store.open(chunk)
            }
            bytes = reader.bytes
            if !Mutation.isOnForTest(.scrubTrustsHeader) { try await verify(reader) }
        } catch ChunkStoreError.corrupt {
            replacement = await corrupt.replace(chunk)
        } catch ChunkStoreError.notFound {
            return 0
        } catch ChunkStoreError.deleted {
            return 0
        }
        progress.change { state in
            guard state.current.isRequested == round.isRequested else { return }
            state.current.position = chunk.data
            state.current.chunks += 1
            state.current.bytes += UInt64(bytes)
            if replacement != nil { state.current.corrupt += 1 }
            if replacement == .replaced { state.current.repaired += 1 }
        }
        return bytes
    }

    private func verify(_ reader: ChunkReader) async throws {
        let size = StorageNodeLimits.blocksPerPiece
        for first in stride(from: 0, to: reader.blockCount, by: size) {
            let blocks = first..<min(first + size, reader.blockCount)
            _ = try await onRepairThreadWithRetry { _ throws(ChunkStoreError) in
                try reader.read(blocks).count
            }
        }
        store.clearCorrupt(reader.chunk)
        verifiedCount.add(1)
    }

    /// Runs `body` on a repair thread, and retries for a while if its queue is full.
    private func onRepairThreadWithRetry<Value: Sendable>(
        _ body: @escaping @Sendable (ChunkStore) throws(ChunkStoreError) -> Value
    ) async throws -> Value {
        let store = self.store
        for _ in 0..<StorageNodeLimits.scrubWaitsMax {
            let result = await store.onRepairThread { () throws(ChunkStoreError) in
                try body(store)
            }
            guard case .failure(.overloaded) = result else { return try result.get() }
            try await clocks.sleep(for: StorageNodeLimits.scrubWait)
        }
        throw ChunkStoreError.overloaded
    }
}

extension ChunkScrub {
    /// Computes the pauses that spread the stored bytes over the scrub interval, without exceeding
    /// the rate limit.
    struct Pace {
        private let seconds: Double
        private let bytesPerSecond: Int
        /// Seconds of pause accumulated but not yet taken.
        private var owed = 0.0

        /// - Parameter interval: `nil` runs as fast as the rate allows.
        init(interval: Duration?, bytesPerSecond: Int) {
            seconds = Double(interval?.wholeMilliseconds ?? 0) / 1000
            self.bytesPerSecond = bytesPerSecond
        }

        /// - Parameter usedBytes: The current size of all chunks on this node.
        /// - Parameter spentMilliseconds: The time that reading `bytes` took, which shortens the
        ///   pause.
        /// - Returns: How long to wait; `nil` while that is under 0.1 s and not worth a timer.
        mutating func pause(after bytes: Int, of usedBytes: Int, spentMilliseconds: UInt64 = 0)
            -> Duration?
        {
            let share = seconds / Double(max(usedBytes, bytes, 1))
            owed += Double(bytes) * max(share, 1 / Double(bytesPerSecond))
            owed = max(-0.1, owed - Double(spentMilliseconds) / 1000)
            guard owed >= 0.1 else { return nil }
            defer { owed = 0 }
            // Cap the pause, because a nearly empty node may soon store much more.
            return min(.seconds(owed), StorageNodeLimits.scrubPauseMax)
        }
    }
}
