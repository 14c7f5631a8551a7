import Core
import Messages
import Wire

/// Serves `catalogue.unreferenced` for a range that this node leads: reports which of the given
/// chunks the range does not reference.
///
/// It shares its messages with `SweepService`, which finds chunks to delete, but ignores the sweep
/// fence: a cut-off time such that chunks created before it can gain no new reference. A reported
/// chunk may therefore still become referenced. The response is meant for salvage (rescuing data
/// that the catalogue has lost), and never justifies a deletion.
struct UnreferencedService: Sendable {
    let context: CoordinatorContext

    init(_ context: CoordinatorContext) { self.context = context }

    func addRoutes(to routes: inout WireRoutes) {
        routes.on(.unreferenced) { call in call.respond { try await handle($0) } }
    }

    private func handle(_ call: ServerCall) async throws -> ProtoSweepReply {
        let request: ProtoSweepRequest = try call.decode()
        let range = RangeID(rawValue: request.range)
        guard range != .system else { return .with { $0.status = .noSuchRange } }
        // `seenIndex` is the highest log index that the caller knows to be committed. A replica
        // whose log ends before it is out of date, and refuses.
        if let refusal = context.consensus.refusal(of: range, seenIndex: request.seenIndex) {
            return SweepService.refusal(refusal)
        }
        let query = ProtoRangeQuery.with {
            $0.findUnreferenced.chunks = request.chunks
            $0.findUnreferenced.ignoresFence = true
        }
        let outcome = await context.consensus.query(
            range, try query.serializedBytes(), deadline: call.deadline)
        guard case .done(let bytes) = outcome else { return SweepService.refusal(outcome) }
        return SweepService.reply(try SweepService.decodeUnreferenced(bytes))
    }
}
