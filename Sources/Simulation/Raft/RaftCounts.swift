/// The counts of events in ``RaftSimulation`` runs.
package struct RaftCounts: ComponentCounts {
    package var elections = 0
    package var commits = 0
    package var leaseReads = 0
    package var indexReads = 0
    package var crashes = 0
    package var pauses = 0
    package var partitions = 0
    package var membershipChanges = 0
    package var transfers = 0
    package var snapshotsInstalled = 0
    package var diskFetches = 0
    package var refusals = 0
    package var messages = 0

    package init() {}

    package static func += (left: inout Self, right: Self) {
        left.elections += right.elections
        left.commits += right.commits
        left.leaseReads += right.leaseReads
        left.indexReads += right.indexReads
        left.crashes += right.crashes
        left.pauses += right.pauses
        left.partitions += right.partitions
        left.membershipChanges += right.membershipChanges
        left.transfers += right.transfers
        left.snapshotsInstalled += right.snapshotsInstalled
        left.diskFetches += right.diskFetches
        left.refusals += right.refusals
        left.messages += right.messages
    }

    package var description: String {
        """
        elections \(elections), entries \(commits), lease reads \(leaseReads), \
        index reads \(indexReads), crashes \(crashes), pauses \(pauses), partitions \(partitions), \
        membership changes \(membershipChanges), transfers \(transfers), \
        snapshots \(snapshotsInstalled), disk fetches \(diskFetches), \
        refused proposals \(refusals), messages \(messages)
        """
    }
}
