import ClusterView
import Core
import Messages
import Wire

/// Answers `cluster.control`: decisions of an operator that only the system leader can carry out.
struct ControlService: Sendable {
    let consensus: any Consensus
    let mirror: SystemMirror
    let upgrade: UpgradeController
    let rollback: RollbackDetector

    func answer(_ request: ProtoControlRequest) async throws -> ProtoControlReply {
        guard await upgrade.status() != nil else {
            let leader = await consensus.state(of: .system)?.leader
            return .with {
                ($0.status, $0.leader) = ConsensusOutcome.notLeader(leader).statusAndLeader
            }
        }
        let refusal =
            switch request.action {
            case .finalizeUpgrade: await upgrade.finalize()
            case .acceptRollback: await rollback.accept()
            case .unknown, .UNRECOGNIZED: throw WireFailure(.badRequest, "the action is unknown")
            }
        return .with {
            $0.status = .done
            $0.refusal = refusal ?? ""
            $0.revision = mirror.state.revision
        }
    }
}
