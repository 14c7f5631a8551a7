import ClusterView
import Core
import Logging
import Messages
import NIOCore
import Wire

/// Serves `catalogue.sweep` for a range that this node leads. In a *sweep*, a storage node deletes
/// chunks that no object references, such as those of an interrupted upload. It sends chunk ids,
/// and the response lists those that are unreferenced and older than the range's sweep fence.
///
/// The sweep fence is a cut-off time: the range refuses new references to chunks created before it.
/// A chunk that every range reports can therefore be deleted; decision 7 has the proof.
struct SweepService: Sendable {
    let consensus: any Consensus
    let witnesses: Witnesses
    let clocks: any Clocks
    let logger: Logger
    /// How far the sweep fence lags behind the clocks (`SWEEP_AGE`).
    let ageMilliseconds: Int64

    /// Responds only if a witness (a second catalogue replica) confirms the unreferenced chunks. On
    /// request, it also reports whether the range has passed a recent integrity check.
    func handle(
        _ request: ProtoSweepRequest, deadline: NIODeadline
    ) async throws -> ProtoSweepReply {
        var reply = try await localResponse(request, deadline: deadline)
        guard reply.status == .done else { return reply }
        let range = RangeID(rawValue: request.range)
        // The number of data ranges, all of which must report a chunk before it is deleted.
        reply.rangeCount = UInt32(consensus.ranges.count - 1)
        do {
            if request.hasCheckWithinMs {
                let hasPassed = witnesses.checks.requestCheck(
                    of: range, within: request.checkWithinMs, isUrgent: false)
                if hasPassed == false { throw Unconfirmed.damaged }
                reply.isChecked = hasPassed == true
            }
            if reply.unreferenced.isEmpty { return reply }
            _ = try await witnesses.confirm(
                .with { $0.findUnreferenced.chunks = reply.unreferenced }, of: range
            ) {
                $0.unreferenced.chunks == reply.unreferenced
            }
        } catch let error as Unconfirmed {
            throw WireFailure(.unavailable, "\(error)")
        }
        return reply
    }

    /// Queries this node's replica. If the fence is due to rise, raises it and queries again.
    private func localResponse(
        _ request: ProtoSweepRequest, deadline: NIODeadline
    ) async throws -> ProtoSweepReply {
        let range = RangeID(rawValue: request.range)
        guard range != .system else { return .with { $0.status = .noSuchRange } }
        let query =
            try ProtoRangeQuery.with { $0.findUnreferenced.chunks = request.chunks }
            .serializedBytes() as [UInt8]
        let outcome = await consensus.query(range, query, deadline: deadline)
        guard case .done(let bytes) = outcome else { return Self.refusal(outcome) }
        let found = try Self.decodeUnreferenced(bytes)
        let fence = SweepFence.due(
            now: SweepFence.time(leader: clocks.wall.milliseconds, storageNode: request.timeMs),
            ageMilliseconds: ageMilliseconds, fence: found.fenceS)
        guard let raised = fence, await raise(range, to: raised) else { return Self.reply(found) }
        let second = await consensus.query(range, query, deadline: deadline)
        guard case .done(let bytes) = second else { return Self.refusal(second) }
        return Self.reply(try Self.decodeUnreferenced(bytes))
    }

    private func raise(_ range: RangeID, to seconds: UInt32) async -> Bool {
        let result = await SystemProposal.propose(range, consensus, clocks, logger) {
            $0.raiseSweepFence.beforeS = seconds
        }
        return result?.failure == ProtoCatalogueFailure.none
    }

    static func decodeUnreferenced(_ bytes: [UInt8]) throws -> ProtoUnreferencedChunks {
        let response = try ProtoRangeResponse(serializedBytes: bytes)
        guard response.failure == .none else {
            throw WireFailure(.badRequest, response.failure.summary(response.detail))
        }
        return response.unreferenced
    }

    static func reply(_ found: ProtoUnreferencedChunks) -> ProtoSweepReply {
        .with {
            $0.status = .done
            $0.fenceS = found.fenceS
            $0.unreferenced = found.chunks
        }
    }

    static func refusal(_ outcome: ConsensusOutcome) -> ProtoSweepReply {
        .with { ($0.status, $0.leader) = outcome.statusAndLeader }
    }
}

/// Decides when a range's sweep fence rises, and to what time. Pure.
enum SweepFence {
    /// The earlier of the two clocks, so that a single clock that is ahead cannot move the fence.
    static func time(leader: Int64, storageNode: Int64) -> Int64 {
        min(leader, storageNode)
    }

    /// - Parameters:
    ///   - now: Milliseconds since 1970.
    ///   - fence: The current fence, in seconds since 1970.
    /// - Returns: The new fence in seconds; `nil` if it would rise by less than an eighth of the
    ///   age, which is not worth a Raft command.
    static func due(now: Int64, ageMilliseconds: Int64, fence: UInt32) -> UInt32? {
        let wanted = UInt32(clamping: (max(0, now) - ageMilliseconds) / 1000)
        let step = UInt32(clamping: max(1, ageMilliseconds / 1000 / 8))
        return wanted >= fence && wanted - fence >= step ? wanted : nil
    }
}
