import AdminAPI
import Core

/// Reports voters that share a zone, as a replacement in the wrong zone leaves them.
package enum ZoneText {
    /// A cluster with fewer than three zones cannot survive the loss of each, so it gets no note.
    package static func notes(on report: ClusterReport) -> [String] {
        let nodes = report.nodes.filter { $0.membership != "left" }
        guard Set(nodes.map(\.zone)).count >= 3 else { return [] }
        let zones = Dictionary(nodes.map { ($0.id, $0.zone) }) { first, _ in first }
        for range in report.ranges where range.voters.count >= 3 {
            let count = range.voters.count
            let byZone = Dictionary(grouping: range.voters.compactMap { zones[$0] }) { $0 }
            let critical = byZone.filter { $0.value.count * 2 >= count }
            // An even number of voters is a replacement in progress.
            guard !count.isMultiple(of: 2), let (zone, voters) = critical.first else { continue }
            return [
                "warning: \(voters.count) of the \(count) voters are in zone \(zone.printable), so "
                    + "losing it loses the quorum; start a coordinator in another zone"
            ]
        }
        return []
    }
}
