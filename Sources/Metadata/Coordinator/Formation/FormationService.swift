import Messages
import Wire

/// Routes the formation RPCs to the ``Formation`` actor.
package enum FormationService {
    /// - Parameter describe: Adds the state of the running cluster to a probe's reply.
    package static func routes(
        to formation: Formation,
        describe: @escaping @Sendable (inout ProtoProbeReply) async -> Void = { _ in }
    ) -> WireRoutes {
        var routes = WireRoutes()
        routes.on(.formationProbe) { call in
            call.respond { _ in
                var reply = await formation.handleProbe()
                await describe(&reply)
                return reply
            }
        }
        routes.on(.formationPropose) { call in
            call.respond { try await formation.handleProposal(try $0.decode()) }
        }
        routes.on(.formationDecide) { call in
            call.respond { try await formation.handleDecision(try $0.decode()) }
        }
        routes.on(.formationWithdraw) { call in
            call.respond { try await formation.handleWithdrawal(try $0.decode()) }
        }
        return routes
    }
}
