import ClusterView
import Core
import Messages
import NIOCore
import Wire

/// Serves `catalogue.compare`: reports whether this coordinator's Raft logs have the entries of a
/// *mark*, the newest committed positions that a storage node or gateway has seen.
/// `RollbackDetector` uses it to tell a rolled-back catalogue from a lagging replica.
struct MarkCompareService: Sendable {
    let consensus: any Consensus
    let history: any LogHistory
    /// This node's in-memory copy of the system range.
    let mirror: SystemMirror

    /// Lists the ranges whose entry this node has, and those that it leads without having it. A
    /// request with `isAheadOfLeader` instead stops this process: its catalogue is newer than the
    /// leader's, which would overwrite it.
    func handle(
        _ request: ProtoCompareRequest, deadline: NIODeadline
    ) async throws -> ProtoCompareReply {
        let ranges = request.positions.map { RangeID(rawValue: $0.range) }
        if request.isAheadOfLeader {
            await history.stop(aheadOfLeaderIn: ranges.first ?? .system)
            return ProtoCompareReply()
        }
        guard let survey = await history.survey(request.positions) else {
            throw WireFailure(.unavailable, "the node is stopping")
        }
        var reply = ProtoCompareReply()
        reply.timeline = try await timeline()
        reply.present = ranges.filter { !survey.lacking.contains($0) }.map(\.rawValue)
        for position in request.positions {
            let range = RangeID(rawValue: position.range)
            guard survey.lacking.contains(range), consensus.isLeader(range) else { continue }
            // A linearizable read proves that no newer leader exists, so the log has every
            // committed entry (Raft thesis §6.4).
            guard case .done = await consensus.query(range, [], deadline: deadline),
                await history.survey([position])?.lacking.contains(range) == true
            else { continue }
            reply.absentAsLeader.append(position.range)
        }
        return reply
    }

    /// The catalogue's timeline, a number that rises with each restore, recovery or rollback. It is
    /// read from the replica itself, because the mirror is briefly empty after a start.
    private func timeline() async throws -> UInt64 {
        let query = ProtoSystemQuery.with { $0.getChanges.since = mirror.localState.revision }
        let response = try await consensus.localQuery(.system, try query.serializedBytes())
        return try ProtoSystemResponse(serializedBytes: response).changes.timeline
    }
}
