import ChunkStore
import Core
import Logging

/// Reads every copy that is here once in ``StorageNode/Care/scrubInterval``, and has bad ones
/// replaced: what goes bad unread is found while other copies are good.
///
/// One chunk at a time and a piece of it at a time, spread over the whole interval, so that clients
/// notice nothing.
struct ChunkScrub: Sendable {
    let store: ChunkStore
    let corrupt: CorruptChunks
    let care: StorageNode.Care
    let read: ChunkCount
    let clocks: any Clocks
    let logger: Logger

    /// Goes on until cancelled.
    func run() async throws {
        while !Task.isCancelled {
            let begun = clocks.monotonic.milliseconds
            try await round()
            // Little is read in a moment, and read again only when it is time.
            let took = Duration.milliseconds(Int64(clocks.monotonic.milliseconds - begun))
            let rest = max(care.scrubInterval - took, StorageNodeLimits.scrubPauseMin)
            try await clocks.sleep(for: rest * StorageNode.Care.jitter())
        }
    }

    /// Reads all that is here, beginning at any partition: a round that is broken off must not miss
    /// the same ones each time.
    func round() async throws {
        let partitions = store.partitions
        var random = Randomness.system
        let first = partitions.indices.randomElement(using: &random) ?? 0
        var pace = Pace(interval: care.scrubInterval)
        var left: [ChunkID] = []
        for partition in partitions[first...] + partitions[..<first] {
            var after: ChunkID?
            repeat {
                let last = after
                let page = try await whenFree { store throws(ChunkStoreError) in
                    try store.list(partition, after: last, limit: StorageNodeLimits.sweepBatch)
                }
                guard case .success(let (chunks, isTruncated)) = page else { return }
                after = isTruncated && !Mutation.isOn(.scrubReadsOnePage) ? chunks.last : nil
                for chunk in chunks where try await !examine(chunk, &pace) {
                    if left.count < StorageNodeLimits.scrubLeftMax { left.append(chunk) }
                }
            } while after != nil
        }
        // The other holders may have been away before.
        var badCount = 0
        for chunk in left where try await !examine(chunk, &pace) { badCount += 1 }
        guard badCount > 0 else { return }
        logger.warning(
            "corrupt copies on this node could not be replaced",
            metadata: ["count": "\(badCount)", "among": "\(left[0])"])
    }

    /// - Returns: Whether the copy is good now, or none is wanted here any more.
    private func examine(_ chunk: ChunkID, _ pace: inout Pace) async throws -> Bool {
        let (isGood, bytes) = try await examine(chunk)
        if let pause = pace.pause(after: bytes, of: store.usage.usedBytes) {
            try await clocks.sleep(for: pause)
        }
        return isGood
    }

    /// - Returns: The same, and what was read.
    private func examine(_ chunk: ChunkID) async throws -> (isGood: Bool, bytes: Int) {
        let opened = try await whenFree { store throws(ChunkStoreError) in try store.open(chunk) }
        guard case .success(let reader) = opened else {
            return (await settle(chunk, opened), Limits.sealedBlockBytes)
        }
        if Mutation.isOn(.scrubTrustsHeader) { return (true, reader.bytes) }
        // Others read between two pieces.
        let size = StorageNodeLimits.blocksPerPiece
        for first in stride(from: 0, to: reader.blockCount, by: size) {
            let blocks = first..<min(first + size, reader.blockCount)
            let piece = try await whenFree { _ throws(ChunkStoreError) in
                try reader.read(blocks).count
            }
            guard case .success = piece else {
                return (await settle(chunk, piece), reader.bytes)
            }
        }
        store.noteGood(chunk)
        read.add(1)
        return (true, reader.bytes)
    }

    private func settle<Value>(
        _ chunk: ChunkID, _ result: Result<Value, ChunkStoreError>
    ) async -> Bool {
        switch result {
        case .success, .failure(.notFound), .failure(.deleted): true
        case .failure(.corrupt): await corrupt.replace(chunk)
        case .failure: false
        }
    }

    /// Runs on a reading thread. Clients come first: waits a while where too much is to be read.
    private func whenFree<Value: Sendable>(
        _ body: @escaping @Sendable (ChunkStore) throws(ChunkStoreError) -> Value
    ) async throws -> Result<Value, ChunkStoreError> {
        let store = self.store
        for _ in 0..<StorageNodeLimits.scrubWaitsMax {
            let result = await store.onReadThread { () throws(ChunkStoreError) in try body(store) }
            guard case .failure(.overloaded) = result else { return result }
            try await clocks.sleep(for: StorageNodeLimits.scrubWait)
        }
        return .failure(.overloaded)
    }
}

extension ChunkScrub {
    /// How fast a round goes: what is here is read within the interval, and not faster than
    /// ``StorageNodeLimits/scrubBytesPerSecondMax``. Pure.
    struct Pace {
        private let seconds: Double
        private var owed = 0.0

        init(interval: Duration) { seconds = Double(interval.wholeMilliseconds) / 1000 }

        /// - Parameter usedBytes: All that is here now.
        /// - Returns: How long to wait; `nil`: not worth a timer yet.
        mutating func pause(after bytes: Int, of usedBytes: Int) -> Duration? {
            let share = seconds / Double(max(usedBytes, bytes, 1))
            let least = 1 / Double(StorageNodeLimits.scrubBytesPerSecondMax)
            owed += Double(bytes) * max(share, least)
            guard owed >= 0.1 else { return nil }
            defer { owed = 0 }
            // There may be much more soon.
            return min(.seconds(owed), StorageNodeLimits.scrubPauseMax)
        }
    }
}
