/// The counts of events in ``WireSimulation`` runs.
package struct WireCounts: ComponentCounts {
    package var answered = 0
    package var refused = 0
    package var interrupted = 0
    package var messages = 0
    package var bytes = 0
    package var restarts = 0
    package var cuts = 0

    package init() {}

    package static func += (left: inout Self, right: Self) {
        left.answered += right.answered
        left.refused += right.refused
        left.interrupted += right.interrupted
        left.messages += right.messages
        left.bytes += right.bytes
        left.restarts += right.restarts
        left.cuts += right.cuts
    }

    package var description: String {
        """
        calls answered \(answered), not sent \(refused), broken off \(interrupted), \
        messages \(messages), MB of bodies \(bytes >> 20), restarts \(restarts), cuts \(cuts)
        """
    }
}
