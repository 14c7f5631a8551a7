import ClusterView
import Core
import Foundation
import Logging
import Messages
import NIOCore
import Wire

/// Issues certificates to nodes that have no `CLUSTER_SECRET`. A node presents a join token for its
/// first certificate, and its current certificate for a renewal. Only the system range's leader
/// issues them, so that a token just revoked or a node just removed is refused.
struct CertificateIssuer: Sendable {
    let consensus: any Consensus
    /// This node's in-memory copy of the system range.
    let mirror: SystemMirror
    let certificates: NodeCertificates
    /// The keys that encrypt the secrets of access keys. Only gateways receive them.
    let secretEncryptionKeys: [[UInt8]]
    let cluster: ClusterID
    let clocks: any Clocks
    let logger: Logger

    func handle(_ request: ProtoCertificateRequest) async -> ProtoCertificateReply {
        guard consensus.isLeader(.system) else { return await notLeaderReply() }
        do {
            let claim = try EnrolmentClaim(request)
            guard let reply = try await handle(claim, request) else {
                return await notLeaderReply()
            }
            logger.notice(
                "node certificate issued",
                metadata: [
                    "node": "\(request.nodeName) \(claim.identity)", "for": "\(request.proof.name)",
                ])
            return reply
        } catch let refusal as EnrolmentRefusal {
            logger.warning(
                "join request refused",
                metadata: ["node": "\(request.nodeName)", "reason": "\(refusal.text)"])
            return .with {
                $0.refusal = refusal.text
                $0.isFinal = true
            }
        } catch {
            logger.error("cannot issue a node certificate", metadata: ["error": "\(error)"])
            return .with { $0.refusal = "the coordinator failed: \(error)" }
        }
    }

    /// - Returns: `nil` if this node is no longer the leader.
    private func handle(
        _ claim: EnrolmentClaim, _ request: ProtoCertificateRequest
    ) async throws -> ProtoCertificateReply? {
        switch request.proof {
        case .token(let proof):
            guard let response = try await querySystemRange({ $0.getJoinToken.id = proof.id })
            else { return nil }
            try check(response, proof, claim)
        case .certificate(let old): try certificates.checkRenewal(claim, previous: old)
        case nil: throw EnrolmentRefusal("the request has neither a token nor a certificate")
        }
        // The mirror may lag, so also read the changes since its revision.
        let known = mirror.state
        guard let response = try await querySystemRange({ $0.getChanges.since = known.revision })
        else {
            return nil
        }
        var state = known
        guard state.apply(response.changes) else {
            throw SystemMirrorError.unreadable(
                "the system range contains a record that cannot be decoded")
        }
        if state.nodes[claim.identity.node]?.membership == .left {
            throw EnrolmentRefusal(
                "node \(claim.identity.node) was removed from the cluster; a node with an empty "
                    + "data directory may join instead")
        }
        return try certificates.reply(
            to: claim, cluster: cluster,
            secretEncryptionKeys: claim.identity.role == .gateway ? secretEncryptionKeys : [])
    }

    /// - Returns: `nil` if this node is no longer the leader.
    private func querySystemRange(_ fill: (inout ProtoSystemQuery) -> Void) async throws
        -> ProtoSystemResponse?
    {
        let query = try ProtoSystemQuery.with(fill).serializedData()
        let outcome = await consensus.query(
            .system, Array(query), deadline: consensus.now + CoordinatorLimits.enrolmentQueryTime)
        guard case .done(let bytes) = outcome else { return nil }
        return try ProtoSystemResponse(serializedBytes: bytes)
    }

    private func check(
        _ response: ProtoSystemResponse, _ proof: ProtoTokenProof, _ claim: EnrolmentClaim
    ) throws(EnrolmentRefusal) {
        let id = Hex.encode(proof.id)
        let hash = JoinToken.hash(ofSecret: Array(proof.secret))
        let token = response.joinToken
        guard response.failure == .none, isEqualInConstantTime(hash, Array(token.secretHash)) else {
            throw EnrolmentRefusal("this cluster has no join token \(id) with that secret")
        }
        if token.isRevoked { throw EnrolmentRefusal("the join token \(id) was revoked") }
        if token.expiresMs <= clocks.wall.milliseconds {
            throw EnrolmentRefusal(
                "the join token \(id) has expired: create another with `dstnode token create`")
        }
        if token.role.nodeRole != claim.identity.role {
            throw EnrolmentRefusal(
                "the join token \(id) is for \(token.role.nodeRole?.rawValue ?? "other") nodes, not "
                    + "for a \(claim.identity.role.rawValue)")
        }
    }

    private func notLeaderReply() async -> ProtoCertificateReply {
        let leader = await consensus.state(of: .system)?.leader
        let address = leader.flatMap { mirror.state.nodes[$0]?.address }
        return .with {
            $0.leader = address ?? ""
            $0.refusal = "this coordinator does not lead the system range"
        }
    }
}

extension Optional<ProtoCertificateRequest.OneOf_Proof> {
    fileprivate var name: String {
        switch self {
        case .token(let proof): "join token \(Hex.encode(proof.id))"
        case .certificate: "renewal"
        case nil: "nothing"
        }
    }
}
