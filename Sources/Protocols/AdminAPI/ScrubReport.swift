package struct ScrubRoutes: Sendable {
    package let show = AdminRoute<NoBody, ScrubReport>(
        "GET /scrub/{node?}", .getStatus, "Show the progress of the scrub")
    package let start = AdminRoute<NoBody, ScrubReport>(
        "POST /scrub/{node?}", .startScrub, "Start a scrub")
}

/// The scrub status of each storage node. A scrub reads every copy to verify its checksums.
package struct ScrubReport: Codable, Sendable, Equatable {
    package enum State: String, Codable, CaseIterable, Sendable {
        case running, idle
        /// The node did not respond.
        case down
    }

    /// One pass over all copies of a node.
    package struct Round: Codable, Sendable, Equatable {
        package var startedMilliseconds: Int64
        package var finishedMilliseconds: Int64?
        /// Started by an operator, not by the schedule.
        package var isRequested = false
        package var chunks: UInt64 = 0
        package var bytes: UInt64 = 0
        package var corrupt: UInt64 = 0
        package var repaired: UInt64 = 0

        package init(startedMilliseconds: Int64) { self.startedMilliseconds = startedMilliseconds }
    }

    package struct Node: Codable, Sendable, Equatable {
        package var id: String
        package var label: String
        package var state: State
        /// Why the node gave no report.
        package var error: String?
        package var percent: Int?
        package var current: Round?
        /// The last complete round.
        package var last: Round?
        package var storedChunks: UInt64?
        /// Known to be corrupt, and not replaced yet.
        package var corruptChunks: UInt64?
        /// `nil` also if the schedule is off.
        package var intervalMilliseconds: Int64?
        package var bytesPerSecond: UInt64?

        package init(id: String, label: String, state: State, error: String? = nil) {
            self.id = id
            self.label = label
            self.state = state
            self.error = error
        }
    }

    package var nodes: [Node]

    package init(nodes: [Node]) { self.nodes = nodes }
}
