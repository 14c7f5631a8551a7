import Core

/// The cluster calls that ``Salvage``, which recovers objects that the catalogue has lost, needs in
/// addition to ``ObjectService``. ``Conversion`` also uses it to read owner records: the metadata,
/// stored with each chunk, that identifies its object.
package protocol SalvageClient: Sendable {
    /// Returns one page of the ids of the chunks that a node stores, in ascending order.
    func chunks(
        on node: NodeID, after: ChunkID?
    ) async throws -> (chunks: [ChunkID], isTruncated: Bool)

    /// - Parameter chunks: At most ``Limits/ownerRecordsPerRequest``.
    /// - Returns: The encrypted owner records that the node can read.
    func owners(of chunks: [ChunkID], on node: NodeID) async throws -> [ChunkID: [UInt8]]

    /// - Parameter chunks: At most ``SalvageLimits/chunksPerQuery``.
    /// - Returns: The chunks that no range references, regardless of their age.
    func unreferenced(_ chunks: [ChunkID]) async throws -> [ChunkID]
}

/// Receives the progress and the results of a salvage, and can stop it.
package protocol SalvageObserver: Sendable {
    /// Called often. Throwing stops the salvage.
    func checkRunning() throws
    /// May wait until there is space for the result.
    func report(_ result: SalvageResult) async throws
    func note(_ event: SalvageEvent)
}

package enum SalvageEvent: Hashable, Sendable {
    /// A scan of all storage nodes begins.
    case passBegan
    case scanned(chunks: Int)
    case copied(bytes: Int)
    /// A node's chunks were not listed, or not all of them.
    case nodeSkipped(NodeID, reason: String)
    /// The owner record of an unreferenced chunk cannot be read.
    case unreadableChunk(reason: String)
    /// A write was skipped because it was in flight when the hold (the cluster-wide pause of
    /// background deletion) was set, or began later.
    case writeSkipped
}

/// One lost write, and what salvage did with it.
package struct SalvageResult: Hashable, Sendable {
    package enum Completeness: String, Sendable {
        case whole
        /// A multipart upload without gaps. It may have had more parts, or never been completed.
        case unconfirmed
        case incomplete
    }

    package enum Action: String, Sendable {
        case copied, wouldCopy, alreadyCopied, skipped, failed
    }

    package let bucket: String
    package let key: ObjectKey
    package let written: WallTime
    /// Bytes that were found.
    package var size = 0
    package var completeness = Completeness.incomplete
    package var action = Action.skipped
    /// The key of the copy; `nil` if there is nothing to copy.
    package var destination: ObjectKey?
    /// What is missing, and why a copy failed.
    package var notes: [String] = []
}

package enum SalvageLimits {
    /// The most chunk ids in one request to a range.
    package static let chunksPerQuery = 1_000
    /// The most chunk copies, over all nodes, that one step of the scan merges.
    static let copiesPerStep = 10_000
    /// The memory limit for the lost writes of one pass. Their size is estimated from the next
    /// three values.
    package static let memoryBytesMax = 64 << 20
    static let writeBytes = 1_024
    static let bodyBytes = 384
    static let chunkBytes = 64
    static let copiesAtOnce = 4
    /// Attempts to copy an object, or one part of it, while the cluster responds with SlowDown.
    static let attemptsMax = 3
    static let retryPause = Duration.seconds(1)
    /// The most part numbers that one entry of ``SalvageResult/notes`` lists.
    static let listedGapsMax = 10
}
