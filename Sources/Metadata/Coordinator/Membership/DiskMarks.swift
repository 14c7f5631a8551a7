import Core
import Messages

/// Tracks, on the system range's leader, the highest disk mark that each storage node has reported.
/// A disk mark is a counter that a node stores on its disk and only ever raises. A node that starts
/// with a lower one is running on an older copy of its disk, such as a restored snapshot.
actor DiskMarks {
    private struct Mark {
        var value: UInt64 = 0
        /// Whether `value` takes the mark stored in the catalogue into account.
        var isLoaded = false
        var stored: UInt64 = 0
    }

    private let context: CoordinatorContext
    private var marks: [NodeID: Mark] = [:]

    init(_ context: CoordinatorContext) { self.context = context }

    /// Makes the next `raise` reread the catalogue, where another leader may have stored a higher
    /// mark.
    func invalidate(of node: NodeID) { marks[node]?.isLoaded = false }

    /// - Returns: The node's highest known mark, including `mark`.
    func raise(_ node: NodeID, to mark: UInt64) async throws -> UInt64 {
        if marks[node]?.isLoaded != true {
            let query = ProtoSystemQuery.with { $0.getDiskMark.node = node.data }
            let bytes = try await context.consensus.localQuery(.system, query.serializedBytes())
            let stored = try ProtoSystemResponse(serializedBytes: bytes).diskMark
            marks[node] = Mark(
                value: max(stored, marks[node]?.value ?? 0), isLoaded: true, stored: stored)
        }
        let highest = max(mark, marks[node]?.value ?? 0)
        marks[node]?.value = highest
        return highest
    }

    /// Stores the marks that have risen, so that the next leader has them.
    func flush() async {
        let consensus = context.consensus
        let known = context.mirror.state.nodes
        marks = marks.filter { known[$0.key] != nil }
        let risen = marks.filter { $0.value.value > $0.value.stored }.mapValues(\.value)
        guard !risen.isEmpty, consensus.isLeader(.system) else { return }
        let result = await SystemProposal.propose(consensus, context.clocks, context.logger) {
            $0.raiseDiskMarks.marks = risen.sorted { $0.key < $1.key }.map { node, value in
                .with { ($0.node, $0.mark) = (node.data, value) }
            }
        }
        guard result?.failure == ProtoCatalogueFailure.none else { return }
        for (node, value) in risen { marks[node]?.stored = value }
    }
}
