import ClusterView
import Core
import Messages
import Placement

/// One row of a range's repair queue.
struct RepairJob: Sendable, Equatable {
    let row: UInt64
    let chunk: ChunkID
    /// The node that lacks the chunk.
    let node: NodeID
    /// The chunk is no longer referenced, so the row can be dropped without a repair.
    var isUnreferenced = false
    /// The chunk's presumed copies: replica nodes that are up and have no queued repair of it.
    var redundancy = Redundancy(available: 0)
    /// One more failure would lose the chunk.
    var isLastCopy = false
}

/// The order of work in one pass of `RepairWorker` over a range's repair queue. Each row is tried
/// once, starting with the chunks that can survive the fewest failures. Pure.
///
/// A long pass reloads the queue, so that a chunk that is newly down to its last copy does not wait
/// for the next pass. Rows already tried are skipped, so unrepairable rows block no others.
struct RepairPass {
    /// The rows yet to be tried, the most urgent last.
    private var waiting: [RepairJob] = []
    private var tried: Set<UInt64> = []
    private var lastCopyRows: Set<UInt64> = []

    var isFinished: Bool { waiting.isEmpty }
    var triedCount: Int { tried.count }
    /// The number of queued rows whose chunk one more failure would lose.
    var lastCopyCount: Int { lastCopyRows.count }

    /// Replaces the waiting rows with the untried ones among `rows`, sorted by urgency.
    ///
    /// - Parameter down: Nodes without a recent heartbeat.
    mutating func load(_ rows: [RepairJob], map: ClusterState, down: Set<NodeID>) {
        var lacking: [ChunkID: [NodeID]] = [:]
        for row in rows { lacking[row.chunk, default: []].append(row.node) }
        let unavailable = down.union(
            map.nodes.values.filter { $0.membership == .lost || $0.membership == .left }.map(\.id))
        let jobs = rows.map { row in
            var job = row
            let liveCopies = map.place(of: row.chunk).nodes.count {
                !unavailable.contains($0) && lacking[row.chunk]?.contains($0) != true
            }
            job.redundancy = Redundancy(of: row.chunk, available: liveCopies)
            job.isLastCopy =
                !job.isUnreferenced && job.redundancy.isLastCopy(of: map.targetReplicationFactor)
            return job
        }
        lastCopyRows = Set(jobs.filter(\.isLastCopy).map(\.row))
        // An unreadable chunk goes last, since its repair is unlikely to succeed at present.
        func rank(_ job: RepairJob) -> (Int, UInt64) {
            (job.redundancy.isReadable ? job.redundancy.lossesTolerated : .max, job.row)
        }
        waiting = jobs.filter { !tried.contains($0.row) }.sorted { rank($0) > rank($1) }
    }

    /// Takes up to `count` of the most urgent rows, and marks them as tried.
    mutating func next(_ count: Int) -> [RepairJob] {
        let jobs = Array(waiting.suffix(count).reversed())
        waiting.removeLast(jobs.count)
        tried.formUnion(jobs.map(\.row))
        return jobs
    }

    /// Puts back rows from ``next(_:)`` that were not started before the round ended.
    mutating func putBack(_ jobs: [RepairJob]) {
        waiting += jobs.reversed()
        tried.subtract(jobs.map(\.row))
    }

    /// Forgets rows that have left the queue.
    mutating func remove(_ rows: [UInt64]) {
        lastCopyRows.subtract(rows)
        tried.subtract(rows)
    }

    /// Groups jobs that can share a pull request: those with the same node, replica nodes,
    /// last-copy urgency and erasure profile. Batches are in the order of their first jobs.
    static func batches(of jobs: [RepairJob], map: ClusterState) -> [[RepairJob]] {
        struct Key: Hashable {
            let node: NodeID
            let replicaNodes: [NodeID]
            let isLastCopy: Bool
            let profile: ErasureProfile?
        }
        var batches: [[RepairJob]] = []
        var open: [Key: Int] = [:]
        for job in jobs {
            let key = Key(
                node: job.node, replicaNodes: map.place(of: job.chunk).nodes.sorted(),
                isLastCopy: job.isLastCopy, profile: job.chunk.profile)
            if let index = open[key], batches[index].count < CoordinatorLimits.repairsPerPull {
                batches[index].append(job)
            } else {
                open[key] = batches.count
                batches.append([job])
            }
        }
        return batches
    }
}
