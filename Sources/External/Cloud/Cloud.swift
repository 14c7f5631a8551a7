/// The supported cloud providers.
package enum Cloud: String, Sendable, CaseIterable, Codable {
    case aws, gcp, azure

    /// The provider's name in messages.
    package var title: String {
        switch self {
        case .aws: "AWS"
        case .gcp: "Google Cloud"
        case .azure: "Azure"
        }
    }
}

/// This machine's identity, as its cloud's metadata service reports it.
package struct CloudIdentity: Sendable, Equatable {
    package var cloud: Cloud
    /// AWS: `i-…`. Google: the number. Azure: the VM's resource id.
    package var instanceID: String
    /// The name that lifecycle notices and operators use; on AWS the instance id.
    package var instanceName: String
    package var region: String
    /// AWS: `eu-west-1a`. Google: `europe-west1-b`. Azure: region and zone number (`westeurope-1`),
    /// since the number alone is ambiguous; only the region if the VM is in no zone.
    package var zone: String
    /// `nil` if the metadata service reports none.
    package var address: String?
    /// AWS: account. Google: project. Azure: subscription.
    package var account: String
    /// Azure only.
    package var resourceGroup: String?
    /// The group that created the machine, if the metadata service reports it: Google's URL of the
    /// instance group manager, or Azure's name of the scale set.
    package var group: String?

    package init(
        cloud: Cloud, instanceID: String, instanceName: String, region: String, zone: String,
        address: String?, account: String, resourceGroup: String? = nil, group: String? = nil
    ) {
        self.cloud = cloud
        self.instanceID = instanceID
        self.instanceName = instanceName
        self.region = region
        self.zone = zone
        self.address = address
        self.account = account
        self.resourceGroup = resourceGroup
        self.group = group
    }
}

/// One machine in a cloud's list of instances. It does not necessarily run a node.
package struct CloudInstance: Sendable, Equatable {
    package enum State: Sendable, Equatable {
        case running
        /// The instance is starting, and may have no address yet.
        case pending
        /// Any other state, by the cloud's name for it.
        case gone(String)
    }

    package var id: String
    package var name: String
    package var state: State
    /// Private addresses, the first interface's IPv4 address first. Empty while it has none.
    package var addresses: [String]
    package var zone: String?
    /// Only the tags or labels that start with `dst-` or `aws:autoscaling:`.
    package var tags: [String: String]

    package init(
        id: String, name: String, state: State, addresses: [String], zone: String?,
        tags: [String: String]
    ) {
        self.id = id
        self.name = name
        self.state = state
        self.addresses = addresses
        self.zone = zone
        self.tags = tags
    }

    /// Whether a tag is one that this type keeps.
    static func keeps(tag name: String) -> Bool {
        name.hasPrefix("dst-") || name.hasPrefix("aws:autoscaling:")
    }
}

/// The names of the tags that mark a cluster's instances, on every cloud.
package enum CloudTag {
    /// Its value is the cluster's name.
    package static let cluster = "dst-cluster"
    /// `coordinator`, `storage` or `gateway`.
    package static let role = "dst-role"
}

/// The instances of a cluster, as listed by the cloud.
package struct CloudInstanceList: Sendable, Equatable {
    package var instances: [CloudInstance] = []
    /// Some zones did not respond, or there were too many pages. A partial list can be used to find
    /// nodes, but never to conclude that one is gone.
    package var isPartial = false
    /// Why the list is partial, for operators.
    package var notes: [String] = []
    /// The number of API calls made for the list, without those to the metadata service.
    package var callCount = 0

    package init() {}
}
