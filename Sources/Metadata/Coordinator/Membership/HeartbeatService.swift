import ClusterView
import Core
import Logging
import Messages
import Synchronization
import Wire

/// Serves `cluster.heartbeat`. It refuses clones (a second process with the same node identity) and
/// passes all other heartbeats to ``NodeController``. From an accepted heartbeat it also records
/// the node's encryption key ids and its disk mark, a rising counter that reveals a disk restored
/// from an older copy (see ``DiskMarks``).
final class HeartbeatService: Sendable {
    private let context: CoordinatorContext
    private let nodes: NodeController
    private let processes = Mutex(ProcessLedger())
    private let diskMarks: DiskMarks
    private let encryptionKeys: EncryptionKeyController

    private static let pause = Duration.seconds(2)

    init(_ context: CoordinatorContext, nodes: NodeController) {
        self.context = context
        self.nodes = nodes
        diskMarks = DiskMarks(context)
        encryptionKeys = EncryptionKeyController(context)
    }

    func handle(
        _ request: ProtoHeartbeatRequest, from peer: PeerIdentity
    ) async throws -> ProtoHeartbeatReply {
        guard context.consensus.isLeader(.system), request.node.id == peer.node.data else {
            // `NodeController` rejects both cases.
            return try await nodes.handleHeartbeat(request, from: peer)
        }
        switch evaluate(request, from: peer) {
        case .wait: return .with { $0.status = .overloaded }
        case .refuse(let address, let mayHaveServed):
            // Chunks written to the refused process are missing on the one that keeps the identity.
            if mayHaveServed, peer.role == .storage { _ = await requestCensus() }
            return refusal(of: request, from: peer, ownerAddress: address)
        case .accept(let isNew):
            if isNew { await diskMarks.invalidate(of: peer.node) }
        }
        var request = request
        let mark =
            peer.role == .storage ? try await diskMarks.raise(peer.node, to: request.diskMark) : 0
        // The node reports this problem itself, but only after it has received the response.
        if request.diskMark < mark {
            request.problems.insert("its disk is an older copy: copies may be missing", at: 0)
        }
        var reply = try await nodes.handleHeartbeat(request, from: peer)
        guard reply.status == .done, reply.refusal.isEmpty else { return reply }
        switch peer.role {
        case .storage:
            reply.diskMark = mark
            if request.wantsCensus { reply.isCensusRequested = await requestCensus() }
            if request.isLeaving { await diskMarks.flush() }
            if request.hasMissingKeyRing {
                await encryptionKeys.include(request.missingKeyRing, from: peer.node)
            }
        case .gateway:
            reply.agreedKeyRing = await encryptionKeys.agreement(
                after: request.encryptionKeys, from: peer.node)
        case .coordinator: break
        }
        return reply
    }

    /// For stall detection: calls `done` once the actors that heartbeats depend on have responded.
    func ping(_ done: @escaping StallProbe.Done) async {
        await diskMarks.ping { [encryptionKeys] in Task { await encryptionKeys.ping(done) } }
    }

    /// Periodically stores the disk marks and forgets nodes that are not in the catalogue. Runs
    /// until cancelled.
    func run() async throws {
        while !Task.isCancelled {
            try await context.clocks.tick(every: Self.pause)
            await diskMarks.flush()
            let known = context.mirror.state.nodes
            processes.withLock { $0.forget { known[$0] == nil } }
        }
    }

    private func evaluate(
        _ request: ProtoHeartbeatRequest, from peer: PeerIdentity
    ) -> ProcessLedger.Verdict {
        let known = context.mirror.state.nodes[peer.node]
        // Never make a coordinator wait: the quorum may depend on its new address.
        let isElsewhere =
            peer.role != .coordinator
            && known.map { $0.membership != .lost && $0.address != request.node.address } == true
        let claim = ProcessLedger.Claim(
            process: ProcessLedger.Process(id: request.process, address: request.node.address),
            uptimeMilliseconds: request.uptimeMs, isLeaving: request.isLeaving,
            isRegisteredElsewhere: isElsewhere)
        let now = Int64(context.clocks.monotonic.milliseconds)
        return processes.withLock { $0.evaluate(claim, of: peer.node, now: now) }
    }

    private func refusal(
        of request: ProtoHeartbeatRequest, from peer: PeerIdentity, ownerAddress: String
    ) -> ProtoHeartbeatReply {
        context.logger.warning(
            "clone refused: two processes have one node identity",
            metadata: [
                "node": "\(peer.node)", "address": "\(ownerAddress)",
                "clone.address": "\(request.node.address)",
            ])
        return .with {
            $0.status = .done
            $0.isDuplicate = true
            $0.refusal = DuplicateNode(node: peer.node, address: ownerAddress).description
        }
    }

    /// Requests a census: a check that every referenced chunk is on its replica nodes. Returns
    /// whether the request was committed.
    private func requestCensus() async -> Bool {
        let result = await SystemProposal.propose(context.consensus, context.clocks, context.logger)
        {
            $0.requestCensus = ProtoRequestCensus()
        }
        return result?.failure == ProtoCatalogueFailure.none
    }
}
