import Core
import Messages

@testable import Coordinator

/// A second replica that agrees with everything, or one that has no rows.
struct FakeWitness: Witnessing {
    var isEmpty = false

    func confirm(
        _ query: ProtoRangeQuery, of range: RangeID, agrees: (ProtoRangeResponse) -> Bool
    ) async throws -> ProtoRangeResponse? {
        if isEmpty, !agrees(ProtoRangeResponse()) { throw Unconfirmed.disputed }
        return nil
    }
}
