package struct SettingsRoutes: Sendable {
    package let show = AdminRoute<NoBody, ClusterSettings>(
        "GET /settings", .getSettings, "Show the cluster-wide settings")
    /// The other settings decide who can access objects, and `force` deletes copies.
    package let set = AdminRoute<SettingChange, ClusterSettings>(
        "POST /settings", .setRedundancy, "Change a cluster-wide setting",
        rightCovers: {
            ["REPAIR_DELAY", "REPLICATION_FACTOR"].contains($0.canonicalName) && $0.force != true
        })
}

/// The settings that are stored in the catalogue, and so apply to the whole cluster.
package struct ClusterSettings: Codable, Sendable, Equatable {
    package struct Coordinator: Codable, Sendable, Equatable {
        package var label: String
        /// The REPAIR_DELAY that it was started with.
        package var repairDelayMilliseconds: Int64

        package init(label: String, repairDelayMilliseconds: Int64) {
            self.label = label
            self.repairDelayMilliseconds = repairDelayMilliseconds
        }
    }

    package var clusterName: String
    package var replicationFactor: Int
    /// `nil` unless the factor is being raised. Until that is done, the old factor is reported.
    package var replicationChange: ReplicationChange?
    /// What the loss of one node would still cost, and the remedy.
    package var redundancyNotes: [String] = []
    package var metadataRanges: Int
    /// The active value.
    package var repairDelayMilliseconds: Int64
    /// Whether nothing is public, whatever ACLs and policies say.
    package var blockPublicAccess: Bool
    /// The ownership controls of new buckets, or `none`.
    package var defaultObjectOwnership: String
    /// 0: off.
    package var undoWindowMilliseconds: Int64 = 0
    /// The coordinators that are up and report their setting.
    package var coordinators: [Coordinator]

    package init(
        clusterName: String, replicationFactor: Int, metadataRanges: Int,
        repairDelayMilliseconds: Int64, blockPublicAccess: Bool, defaultObjectOwnership: String,
        coordinators: [Coordinator]
    ) {
        self.clusterName = clusterName
        self.replicationFactor = replicationFactor
        self.metadataRanges = metadataRanges
        self.repairDelayMilliseconds = repairDelayMilliseconds
        self.blockPublicAccess = blockPublicAccess
        self.defaultObjectOwnership = defaultObjectOwnership
        self.coordinators = coordinators
    }
}

/// A setting's name and new value, both as they are written in the environment.
package struct SettingChange: Codable, Sendable, Equatable {
    package var name: String
    package var value: String
    /// Allows a change that gives up redundancy.
    package var force: Bool?

    /// The name may also be written as in the configuration file or a flag.
    package var canonicalName: String { name.uppercased().replacing("-", with: "_") }

    package init(name: String, value: String, force: Bool? = nil) {
        self.name = name
        self.value = value
        self.force = force
    }
}
