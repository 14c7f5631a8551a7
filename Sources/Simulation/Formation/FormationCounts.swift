/// The counts of events in ``FormationSimulation`` runs.
package struct FormationCounts: ComponentCounts {
    package var proposals = 0
    package var acceptances = 0
    package var withdrawals = 0
    package var crashes = 0
    package var replacements = 0
    package var pauses = 0
    package var partitions = 0
    package var messages = 0

    package init() {}

    package static func += (left: inout Self, right: Self) {
        left.proposals += right.proposals
        left.acceptances += right.acceptances
        left.withdrawals += right.withdrawals
        left.crashes += right.crashes
        left.replacements += right.replacements
        left.pauses += right.pauses
        left.partitions += right.partitions
        left.messages += right.messages
    }

    package var description: String {
        """
        proposals asked \(proposals), accepted \(acceptances), withdrawals told \(withdrawals), \
        crashes \(crashes), replaced \(replacements), pauses \(pauses), \
        partitions \(partitions), messages \(messages)
        """
    }
}
