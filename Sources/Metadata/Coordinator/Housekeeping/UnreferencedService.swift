import Core
import Messages
import Wire

/// Answers `catalogue.unreferenced` for a range that this node leads: which chunks nothing in it
/// references now. It uses the messages of the sweep but ignores the sweep fence, so the chunks may
/// yet be referenced: the response serves salvage, and is never a reason to delete.
struct UnreferencedService: Sendable {
    let context: CoordinatorContext

    init(_ context: CoordinatorContext) { self.context = context }

    func addRoutes(to routes: inout WireRoutes) {
        routes.on(.unreferenced) { call in call.respond { try await answer($0) } }
    }

    private func answer(_ call: ServerCall) async throws -> ProtoSweepReply {
        let request: ProtoSweepRequest = try call.decode()
        let range = RangeID(rawValue: request.range)
        guard range != .system else { return .with { $0.status = .noSuchRange } }
        if let refusal = context.consensus.refusal(of: range, seenIndex: request.seenIndex) {
            return SweepService.refusal(refusal)
        }
        let query = ProtoRangeQuery.with {
            $0.findUnnamed.chunks = request.chunks
            $0.findUnnamed.ignoresFence = true
        }
        let outcome = await context.consensus.query(
            range, try query.serializedBytes(), deadline: call.deadline)
        guard case .done(let bytes) = outcome else { return SweepService.refusal(outcome) }
        return SweepService.reply(try SweepService.unnamed(bytes))
    }
}
