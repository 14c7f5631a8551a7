import Core
import Messages
import RaftLog
import SQLite

/// What this node's replica of a range holds, for metrics.
package struct ReplicaUsage: Sendable {
    package var fileBytes: Int
    /// The range's row counts and totals; `nil` for the system range.
    package var rows: ProtoRangeUsageFound?
    /// When the oldest chunk that awaits garbage collection was queued, ignoring those kept for a
    /// backup; `nil` if there is none.
    package var oldestGarbage: WallTime?
    /// The range's undo history; `nil` for the system range.
    package var history: ProtoHistoryTotals?
}

extension RaftHost {
    /// The bytes of the largest local replica, and of all temporary snapshot files.
    package func fileSizes() async throws -> (largestRange: Int, snapshots: Int) {
        try await onReaderThread { [self] in
            let folder: String = directory + "/snapshots"
            let names: [String] = try FileDisk(directory: folder).list()
            return (
                handles.values.map(\.store.byteCount).max() ?? 0,
                names.reduce(0) { $0 + (FileSync.size(folder + "/" + $1) ?? 0) }
            )
        }
    }

    func onReaderThread<Value: Sendable>(
        _ body: @escaping @Sendable () throws -> Value
    ) async throws -> Value {
        try await withCheckedThrowingContinuation { continuation in
            if readers.offer({ continuation.resume(with: Result(catching: body)) }) { return }
            continuation.resume(throwing: RaftHostError.stopped("the reader threads are busy"))
        }
    }

    /// Reads the local replica, on the reader threads.
    ///
    /// - Throws: If the replica is damaged or waits to be rebuilt, or cannot be read at the moment.
    package func usage(of range: RangeID) async throws -> ReplicaUsage {
        guard let store = store(of: range) else {
            throw RaftHostError.stopped("the replica of \(range) is suspended")
        }
        var usage = ReplicaUsage(fileBytes: try await onReaderThread { store.byteCount })
        guard range != .system else { return usage }
        func fetch(_ query: ProtoRangeQuery) async throws -> ProtoRangeResponse {
            try ProtoRangeResponse(
                serializedBytes: await localQuery(range, query.serializedBytes()))
        }
        let rows = try await fetch(.with { $0.usage = .init() }).usage
        usage.rows = rows
        usage.history = try await fetch(.with { $0.getHistoryTotals = .init() }).historyTotals
        guard rows.garbageCount > 0 else { return usage }
        let first = ProtoRangeQuery.with {
            $0.listGarbage.knownRow = .max
            $0.listGarbage.limit = 1
        }
        let oldest = try await fetch(first).garbage.rows.first
        usage.oldestGarbage = oldest.map { WallTime(milliseconds: abs($0.queuedMs)) }
        return usage
    }
}
