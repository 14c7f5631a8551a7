import Core

/// Enumerates every chunk in the cluster once, for ``Salvage``, by merging the sorted chunk lists
/// of the storage nodes. It ignores the cluster map, which may be outdated after a restore. It
/// holds one page per node in memory.
struct ChunkWalk {
    private struct Cursor {
        let node: NodeID
        var page: ArraySlice<ChunkID> = []
        var after: ChunkID?
        var hasMore = true
    }

    private let client: any SalvageClient
    private let observer: any SalvageObserver
    private var cursors: [Cursor]

    init(nodes: [NodeID], client: any SalvageClient, observer: any SalvageObserver) {
        self.client = client
        self.observer = observer
        cursors = nodes.map { Cursor(node: $0) }
    }

    /// - Returns: The next chunks with the nodes that have them; `nil` at the end.
    mutating func next() async throws -> [ChunkID: [NodeID]]? {
        for index in cursors.indices where cursors[index].page.isEmpty && cursors[index].hasMore {
            try observer.checkRunning()
            cursors[index] = await refilled(cursors[index])
        }
        cursors.removeAll { $0.page.isEmpty }
        // Take at most `share` ids from each node, and stop at the smallest of their last ids. Up
        // to that id every node's list is loaded, so each chunk is returned with all of its nodes.
        let share = max(1, SalvageLimits.copiesPerStep / max(1, cursors.count))
        guard let last = cursors.compactMap({ $0.page.prefix(share).last }).min() else {
            return nil
        }
        var nodesByChunk: [ChunkID: [NodeID]] = [:]
        for index in cursors.indices {
            while let chunk = cursors[index].page.first, chunk <= last {
                nodesByChunk[chunk, default: []].append(cursors[index].node)
                cursors[index].page.removeFirst()
            }
        }
        return nodesByChunk
    }

    private func refilled(_ cursor: Cursor) async -> Cursor {
        do {
            let (chunks, isTruncated) = try await client.chunks(
                on: cursor.node, after: cursor.after)
            return Cursor(
                node: cursor.node, page: chunks[...], after: chunks.last, hasMore: isTruncated)
        } catch {
            observer.note(.nodeSkipped(cursor.node, reason: "\(error)"))
            return Cursor(node: cursor.node, hasMore: false)
        }
    }
}
