import Core
import Messages
import NIOCore
import Wire

/// The client and the server of `catalogue.digest`, the call by which coordinators compare and
/// rebuild their catalogue replicas. It carries digests of spans of rows, comparison results, and
/// requests for snapshots, integrity checks and the confirmation of deletions.
struct ComparisonPeers: Sendable {
    private static let callTimeout = TimeAmount.seconds(3)

    let context: CoordinatorContext
    let records: ComparisonRecords
    /// Runs a query on this replica as a *witness*, to confirm the leader's result before a
    /// deletion. It also owns the integrity checks.
    let witnesses: Witnesses

    /// Sends a request to the nodes in parallel; they may include this one. Nodes that do not
    /// respond are missing from the result.
    func call(
        _ nodes: Set<NodeID>, about range: RangeID, _ kind: ProtoDigestRequest.OneOf_Kind
    ) async -> [NodeID: ProtoDigestReply] {
        let request = ProtoDigestRequest.with {
            $0.range = range.rawValue
            $0.kind = kind
        }
        return await withTaskGroup(of: (NodeID, ProtoDigestReply?).self) { group in
            for node in nodes.sorted() { group.addTask { (node, await call(node, request)) } }
            var replies: [NodeID: ProtoDigestReply] = [:]
            for await (node, reply) in group { replies[node] = reply }
            return replies
        }
    }

    private func call(_ node: NodeID, _ request: ProtoDigestRequest) async -> ProtoDigestReply? {
        do {
            if node == context.me { return try await handle(request, from: node) }
            return try await context.pool.call(
                .digest, to: node, request, deadline: context.pool.now + Self.callTimeout)
        } catch {
            context.logger.debug(
                "a coordinator takes no part in the catalogue comparison",
                metadata: ["node": "\(node)", "error": "\(error)"])
            return nil
        }
    }

    /// Every reply also reports the health of the local replica.
    func handle(_ request: ProtoDigestRequest, from node: NodeID) async throws -> ProtoDigestReply {
        let range = RangeID(rawValue: request.range)
        let consensus = context.consensus
        guard let known = records[range] else {
            throw WireFailure(.unavailable, "\(range) is not open on this coordinator")
        }
        var reply = ProtoDigestReply()
        switch request.kind {
        case .token(let token):
            if let digest = consensus.digest(of: range, token: token) { reply.digest = digest }
        case .status(let status):
            await records.accept(status, of: range)
            reply.status = records[range] ?? known
        case .snapshotFrom(let index):
            do {
                // A replica that differs must not be copied. If no majority agreed (`isUndecided`),
                // however, all count as differing, and page checksums show which one is intact.
                if known.differing.contains(context.me.data),
                    !known.isUndecided || consensus.store(of: range)?.hasChecksums != true
                {
                    throw ReplacementError.inDoubt
                }
                try await consensus.sendReplacement(of: range, to: node, from: index)
            } catch {
                throw WireFailure(.unavailable, "\(error)")
            }
        case .witness(let witness):
            reply.response = try await witnesses.handle(witness, of: range)
            // A hold pauses all background deletion.
            reply.isOnHold = !context.mirror.allowsDeletion
        case .checkWithinMs(let age):
            reply.isChecking =
                witnesses.checks.requestCheck(of: range, within: age, isUrgent: true) == nil
            reply.checkProgress = witnesses.checks.progress.load(ordering: .relaxed)
        case nil: throw WireFailure(.badRequest, "the request is of an unknown kind")
        }
        let health = consensus.health(of: range)
        reply.isRebuilding = health.isQuarantined
        reply.isSuspended = health.isSuspended
        reply.isDamaged = health.damage != nil
        reply.hadReadError = health.hadReadError
        reply.hasChecksums_p = consensus.store(of: range)?.hasChecksums ?? false
        reply.wantsComparison = witnesses.checks.wantsComparison(of: range)
        return reply
    }
}
