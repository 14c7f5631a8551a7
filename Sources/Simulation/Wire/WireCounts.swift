/// The counts of events in ``WireWorld`` runs.
package struct WireCounts: CoreCounts {
    package var answered = 0
    package var refused = 0
    package var brokenOff = 0
    package var notes = 0
    package var bytes = 0
    package var restarts = 0
    package var cuts = 0

    package init() {}

    package static func += (left: inout Self, right: Self) {
        left.answered += right.answered
        left.refused += right.refused
        left.brokenOff += right.brokenOff
        left.notes += right.notes
        left.bytes += right.bytes
        left.restarts += right.restarts
        left.cuts += right.cuts
    }

    package var description: String {
        """
        calls answered \(answered), not sent \(refused), broken off \(brokenOff), \
        messages \(notes), MB of bodies \(bytes >> 20), restarts \(restarts), cuts \(cuts)
        """
    }
}
