import Core

/// Another running process has this node's identity, so this one exits.
package struct DuplicateNode: Error, CustomStringConvertible {
    package let description: String

    /// - Parameter address: Of the other process.
    package init(node: NodeID, address: String) {
        description =
            "node \(node) is already running at \(address.printable), and this data directory is a "
            + "clone of it. To add a node, start this one with an empty DATA_PATH. To move the "
            + "node, stop the other process first"
    }

    /// From the leader's refusal.
    init(refusal: String) { description = refusal }
}
