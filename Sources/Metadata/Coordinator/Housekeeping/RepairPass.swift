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
    /// Nothing references the chunk any more, so the row needs no copy.
    var isUnnamed = false
    /// Counts the replica nodes that are up and have no row for this chunk.
    var redundancy = Redundancy(available: 0)
    /// One more failure would lose the chunk.
    var isLastCopy = false
}

/// One pass over a range's repair queue: each row is tried once, the chunks that can survive the
/// fewest failures first. Pure.
///
/// The rows are read again during a long pass, so that new last copies do not wait for its end.
/// Rows that were tried stay out, so that those that cannot be repaired keep no other waiting.
struct RepairPass {
    /// The next is last.
    private var waiting: [RepairJob] = []
    private var tried: Set<UInt64> = []
    private var lastCopyRows: Set<UInt64> = []

    var isFinished: Bool { waiting.isEmpty }
    var triedCount: Int { tried.count }
    /// Rows of last copies that are still in the queue.
    var lastCopyCount: Int { lastCopyRows.count }

    /// - Parameter down: Nodes without a recent heartbeat.
    mutating func load(_ rows: [RepairJob], map: ClusterState, down: Set<NodeID>) {
        var lacking: [ChunkID: [NodeID]] = [:]
        for row in rows { lacking[row.chunk, default: []].append(row.node) }
        let gone = down.union(
            map.nodes.values.filter { $0.membership == .lost || $0.membership == .left }.map(\.id))
        let jobs = rows.map { row in
            var job = row
            let liveCopies = map.place(of: row.chunk).nodes.count {
                !gone.contains($0) && lacking[row.chunk]?.contains($0) != true
            }
            job.redundancy = Redundancy(of: row.chunk, available: liveCopies)
            job.isLastCopy =
                !job.isUnnamed && job.redundancy.isLastCopy(of: map.targetReplicationFactor)
            return job
        }
        lastCopyRows = Set(jobs.filter(\.isLastCopy).map(\.row))
        // A chunk without any live copy can hardly be repaired now.
        func rank(_ job: RepairJob) -> (Int, UInt64) {
            (job.redundancy.isReadable ? job.redundancy.lossesTolerated : .max, job.row)
        }
        waiting = jobs.filter { !tried.contains($0.row) }.sorted { rank($0) > rank($1) }
    }

    /// The most urgent rows; they count as tried.
    mutating func next(_ count: Int) -> [RepairJob] {
        let jobs = Array(waiting.suffix(count).reversed())
        waiting.removeLast(jobs.count)
        tried.formUnion(jobs.map(\.row))
        return jobs
    }

    /// Takes back rows of ``next(_:)`` for which there was no time.
    mutating func putBack(_ jobs: [RepairJob]) {
        waiting += jobs.reversed()
        tried.subtract(jobs.map(\.row))
    }

    /// These rows have left the queue.
    mutating func remove(_ rows: [UInt64]) {
        lastCopyRows.subtract(rows)
        tried.subtract(rows)
    }

    /// Splits jobs into those that can share a request: same node, same replica nodes, same class
    /// and profile. In the order of their first jobs.
    static func batches(of jobs: [RepairJob], map: ClusterState) -> [[RepairJob]] {
        struct Key: Hashable {
            let node: NodeID
            let holders: [NodeID]
            let isLastCopy: Bool
            let profile: ErasureProfile?
        }
        var batches: [[RepairJob]] = []
        var open: [Key: Int] = [:]
        for job in jobs {
            let key = Key(
                node: job.node, holders: map.place(of: job.chunk).nodes.sorted(),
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
