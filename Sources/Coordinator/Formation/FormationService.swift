import Messages
import Wire

/// Hands the calls of formation to the actor.
package enum FormationService {
    /// - Parameter isInService: Whether storage nodes report to this coordinator's cluster.
    package static func routes(
        to formation: Formation, isInService: @escaping @Sendable () -> Bool = { false }
    ) -> WireRoutes {
        var routes = WireRoutes()
        routes.on(.formationProbe) { call in
            call.respond { _ in
                var reply = await formation.probed()
                reply.isInService = isInService()
                return reply
            }
        }
        routes.on(.formationPropose) { call in
            call.respond { try await formation.proposed(try $0.decode()) }
        }
        routes.on(.formationDecide) { call in
            call.respond { try await formation.decided(try $0.decode()) }
        }
        routes.on(.formationWithdraw) { call in
            call.respond { try await formation.withdrawn(try $0.decode()) }
        }
        return routes
    }
}
