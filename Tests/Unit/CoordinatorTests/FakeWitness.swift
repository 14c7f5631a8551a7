import Core
import Messages

@testable import Coordinator

/// A second replica that agrees with everything, or one that has no rows.
struct FakeWitness: Witnessing {
    var isEmpty = false

    func confirm(
        _ query: ProtoRangeQuery, of range: RangeID, agrees: (ProtoRangeAnswer) -> Bool
    ) async throws -> ProtoRangeAnswer? {
        if isEmpty, !agrees(ProtoRangeAnswer()) { throw Unconfirmed.disputed }
        return nil
    }
}
