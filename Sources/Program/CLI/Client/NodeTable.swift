import AdminAPI
import Core

/// The nodes of a cluster as a table, for `dstnode status` and `dstnode node list`.
enum NodeTable {
    static func sorted(_ nodes: [ClusterReport.Node]) -> [ClusterReport.Node] {
        nodes.sorted { ($0.role, $0.label) < ($1.role, $1.label) }
    }

    static func text(of nodes: [ClusterReport.Node], withVersions: Bool) -> String {
        var table = TextTable(
            [
                "NODE", "ROLE", "ZONE", "ADDRESS", "STATE", "PARTITIONS", "USED", "CAPACITY",
                "SKEW", "ID",
            ]
                + (withVersions ? ["VERSION"] : []))
        for node in sorted(nodes) {
            var row = [node.label, node.role, node.zone, node.address, state(of: node)]
            if node.role == "storage" {
                row.append("\(node.partitions)")
                // Without a leader nothing is known of its disk, and 0 would look like data loss.
                let isKnown = node.state != "unknown"
                row.append(isKnown ? ByteSize.format(Int(clamping: node.usedBytes)) : "-")
                row.append(ByteSize.format(Int(clamping: node.capacityBytes)))
            } else {
                row += ["-", "-", "-"]
            }
            row.append(node.clockSkewMilliseconds.map { "\($0 > 0 ? "+" : "")\($0)ms" } ?? "-")
            table.append(row + [node.id] + (withVersions ? [node.version] : []))
        }
        return table.text
    }

    static func state(of node: ClusterReport.Node) -> String {
        switch node.membership {
        case "member": node.state
        case "draining" where node.partitions == 0: "\(node.state), drained"
        default: "\(node.state), \(node.membership)"
        }
    }
}
