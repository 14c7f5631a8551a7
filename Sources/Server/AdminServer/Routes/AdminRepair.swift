import AdminAPI
import ClusterView
import Core
import Messages
import NIOCore
import Wire

/// Shows what repair and rebalancing have left to do.
struct AdminRepair: AdminHandlers {
    let context: AdminContext

    func register(in router: inout AdminRouter) {
        router.on(adminAPI.repair.show) { _ in
            let state = context.follower.state
            return RepairSurvey(state, await queryNodes(state)).report
        }
    }

    /// Queries all nodes in parallel, except storage nodes that are known to be down.
    private func queryNodes(_ state: ClusterState) async -> [NodeID: RepairSurvey.NodeResponse] {
        let pool = context.pool
        let deadline = pool.now + AdminLimits.statusDeadline
        let nodes = state.nodes.values.filter { node in
            let liveness = state.liveness[node.id]?.state
            return node.role != .gateway && (node.isMember || node.membership == .draining)
                && (node.role == .coordinator || liveness != .down && liveness != .stopped)
        }
        return await withTaskGroup(of: (NodeID, RepairSurvey.NodeResponse).self) { group in
            for node in nodes.map(\.id).sorted() {
                group.addTask {
                    do throws(WireError) {
                        let reply: ProtoRepairStatusReply = try await pool.call(
                            .repairStatus, to: node, ProtoRepairStatusRequest(), deadline: deadline)
                        return (node, .reply(reply))
                    } catch {
                        return (node, .missing("did not respond"))
                    }
                }
            }
            return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
    }
}
