import Foundation

package struct UpgradeRoutes: Sendable {
    package let show = AdminRoute<NoBody, UpgradeReport>(
        "GET /upgrade", .getStatus, "Show the feature version and the binaries", .duringOutage)
    package let finalize = AdminRoute<NoBody, UpgradeReport>(
        "POST /upgrade/finalize", .finalizeUpgrade, "Activate the new feature version")
}

/// The feature version of the cluster, and the binaries that its nodes run.
package struct UpgradeReport: Codable, Sendable, Equatable {
    /// The nodes that run one binary.
    package struct Binary: Codable, Sendable, Equatable {
        package var version: String
        /// The newest that it supports.
        package var featureVersion: Int
        /// Node names.
        package var nodes: [String]

        package init(version: String, featureVersion: Int, nodes: [String]) {
            self.version = version
            self.featureVersion = featureVersion
            self.nodes = nodes
        }
    }

    package var activeFeatureVersion: Int
    /// The newest that any node supports.
    package var targetFeatureVersion: Int
    /// The target is not active yet, so the previous release can still be put back.
    package var isPending: Bool
    /// Names of the nodes that do not support the target.
    package var blockers: [String]
    /// When the target becomes active by itself; `nil` if that is not scheduled.
    package var finalizeAtMilliseconds: Int64?
    /// Oldest first.
    package var binaries: [Binary]

    package init(
        active: Int, target: Int, blockers: [String], finalizeAtMilliseconds: Int64?,
        binaries: [Binary]
    ) {
        activeFeatureVersion = active
        targetFeatureVersion = target
        isPending = active < target
        self.blockers = blockers
        self.finalizeAtMilliseconds = finalizeAtMilliseconds
        self.binaries = binaries
    }

    /// What a pending upgrade waits for.
    package var nextStep: String {
        if !blockers.isEmpty {
            return "waiting for these nodes to be upgraded: \(blockers.joined(separator: ", "))"
        }
        guard let finalizeAtMilliseconds else {
            return "all nodes are upgraded, and no finalization is scheduled: run "
                + "`dstnode upgrade finalize`"
        }
        let time = Date(timeIntervalSince1970: Double(finalizeAtMilliseconds / 1000))
        return "finalizes by itself at \(time.formatted(.iso8601)), or now with "
            + "`dstnode upgrade finalize`"
    }
}
