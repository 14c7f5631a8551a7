import ClusterView
import Core
import Foundation
import Messages
import NIOCore
import Wire

/// Lets the system range's leader create and check join tokens, which `TokenPublisher` writes to a
/// secret store. A join token admits storage nodes or gateways without `CLUSTER_SECRET`.
extension Coordinator {
    package struct JoinTokenError: Error, CustomStringConvertible {
        package let description: String
    }

    /// Whether this node leads the system range and has received the state of an initialized
    /// cluster.
    package var leadsSystemRange: Bool {
        running.withLock { $0 }?.isLeader(.system) == true && follower.state.cluster != nil
    }

    /// - Returns: When the token expires; `nil` if it is unknown, revoked, or names another
    ///   certificate authority than the current one.
    package func expiry(of token: JoinToken) async throws -> WallTime? {
        guard token.fingerprint == dependencies.certificates.fingerprint else { return nil }
        let query = try ProtoSystemQuery.with { $0.getJoinToken.id = Data(token.id) }
            .serializedData()
        guard let consensus = running.withLock({ $0 }),
            case .done(let bytes) = await consensus.query(
                .system, Array(query),
                deadline: consensus.now + CoordinatorLimits.enrolmentQueryTime)
        else { throw JoinTokenError(description: "the system range does not respond") }
        let response = try ProtoSystemResponse(serializedBytes: bytes)
        let record = response.joinToken
        let hash = JoinToken.hash(ofSecret: token.secret)
        guard response.failure == .none, !record.isRevoked, record.role.nodeRole == token.role,
            isEqualInConstantTime(hash, Array(record.secretHash))
        else { return nil }
        return WallTime(milliseconds: record.expiresMs)
    }

    package func createJoinToken(for role: NodeRole, expiry: WallTime) async throws -> JoinToken {
        guard let consensus = running.withLock({ $0 }),
            let fingerprint = dependencies.certificates.fingerprint
        else { throw JoinTokenError(description: "this coordinator is not part of a cluster") }
        var random = SystemRandomNumberGenerator()
        let token = JoinToken(role: role, fingerprint: fingerprint, using: &random)
        let result = await SystemProposal.propose(
            consensus, dependencies.clocks, dependencies.logger
        ) {
            $0.putJoinToken.token = .with {
                $0.id = Data(token.id)
                $0.secretHash = Data(JoinToken.hash(ofSecret: token.secret))
                $0.role = role.message
                $0.expiresMs = expiry.milliseconds
                $0.label = "automatic"
            }
        }
        guard let result else {
            throw JoinTokenError(description: "the system range does not respond")
        }
        guard result.failure == .none else {
            throw JoinTokenError(description: "the catalogue refuses the token: \(result.failure)")
        }
        return token
    }
}
