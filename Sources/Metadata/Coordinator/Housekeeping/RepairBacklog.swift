import Core
import Messages
import Synchronization

/// The size and age of one range's repair queue, which lists missing copies of chunks.
struct RepairCount: Equatable, Sendable {
    /// The number of missing copies.
    var copies: UInt64 = 0
    /// The age, since its creation, of the first chunk in the queue; 0 if the queue is empty.
    var seconds: UInt64 = 0

    /// Reads the local replica, which may lag.
    static func read(
        _ range: RangeID, _ consensus: any Consensus, now: WallTime
    ) async throws -> Self {
        func queryLocally(_ query: ProtoRangeQuery) async throws -> ProtoRangeResponse {
            let bytes = try await consensus.localQuery(range, try query.serializedBytes())
            return try ProtoRangeResponse(serializedBytes: bytes)
        }
        var count = Self()
        count.copies = try await queryLocally(.with { $0.usage = ProtoRangeUsage() }).usage
            .repairCount
        guard count.copies > 0 else { return count }
        let first = try await queryLocally(.with { $0.listRepairs.limit = 1 }).repairs.rows.first
        if let chunk = first.flatMap({ ChunkID(bytes: $0.chunk) }) {
            count.seconds = UInt64(max(0, now.milliseconds / 1_000 - Int64(chunk.createdSeconds)))
        }
        return count
    }
}

/// Metrics of partition moves. Only the system range's leader counts them, so the gauges are 0 on
/// other coordinators.
package struct MoveCounts: Sendable {
    /// Copies of partitions that have yet to be created.
    package var pending: UInt64 = 0
    /// Partitions that one more failure would make unreadable.
    package var lastCopies: UInt64 = 0
    /// Moves that this node committed although a chunk could not be copied.
    package var incomplete: UInt64 = 0
}

/// The work that `RepairWorker` and `PartitionMover` had left after their last rounds. They publish
/// it here for metrics and `dstnode repair status`.
final class RepairBacklog: Sendable {
    /// Whether any partition is moving. Set on the system range's leader.
    let isMoving = Atomic(false)
    private let queues = Mutex<[RangeID: ProtoRepairQueueStatus]>([:])
    private let moveStatus = Mutex<ProtoMoveStatus?>(nil)
    private let incompleteCount = Atomic<UInt64>(0)

    func update(_ range: RangeID, _ change: (inout ProtoRepairQueueStatus) -> Void) {
        queues.withLock { change(&$0[range, default: ProtoRepairQueueStatus()]) }
    }

    func queue(of range: RangeID) -> ProtoRepairQueueStatus {
        queues.withLock { $0[range] } ?? ProtoRepairQueueStatus()
    }

    func copies(where isCounted: (RangeID) -> Bool) -> UInt64 {
        queues.withLock { $0 }.reduce(0) { $0 + (isCounted($1.key) ? $1.value.copies : 0) }
    }

    /// `nil` unless this node leads the system range and has planned moves.
    var moves: ProtoMoveStatus? {
        get { moveStatus.withLock { $0 } }
        set { moveStatus.withLock { $0 = newValue } }
    }

    func noteIncompleteMoves(_ count: Int) {
        incompleteCount.add(UInt64(count), ordering: .relaxed)
    }

    var moveCounts: MoveCounts {
        let moves = moves ?? ProtoMoveStatus()
        return MoveCounts(
            pending: moves.inProgress + moves.notBegun + moves.awaitingDelay + moves.noDestination,
            lastCopies: moves.lastCopies, incomplete: incompleteCount.load(ordering: .relaxed))
    }
}
