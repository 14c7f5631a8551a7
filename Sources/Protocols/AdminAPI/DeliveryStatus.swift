/// Without a bucket or a target, each covers all queues of its kind.
package struct QueueRoutes: Sendable {
    package let status: AdminRoute<NoBody, DeliveryStatus>
    package let failures: AdminRoute<NoBody, DeliveryFailureList>
    package let retry: AdminRoute<NoBody, DeliveryStatus>
    package let clear: AdminRoute<NoBody, DeliveryStatus>

    init(_ collection: String) {
        let path: String = collection + "/{bucket?}"
        let query: [AdminOperation.Parameter] = [.text("target")]
        status = .init("GET \(path)/status", .getStatus, "Show the queues", query: query)
        failures = .init("GET \(path)/failures", .administer, "List refused changes", query: query)
        retry = .init("POST \(path)/retry", .controlDelivery, "Retry refused changes", query: query)
        clear = .init("POST \(path)/clear", .administer, "Discard refused changes", query: query)
    }
}

/// What a target receives. The raw value is the name of its `dstnode` command.
package enum DeliveryKind: String, Codable, CaseIterable, Sendable {
    case notification, replication

    package var routes: QueueRoutes {
        self == .notification ? adminAPI.notifications : adminAPI.replication
    }
}

/// Of one queue, or of several together.
package struct DeliveryCounts: Codable, Sendable, Equatable {
    /// Changes that wait for delivery, without those that a scan has yet to find.
    package var backlog: UInt64 = 0
    /// The size of the new versions among them.
    package var backlogBytes: UInt64 = 0
    /// The age of the oldest of them.
    package var lagMilliseconds: Int64 = 0
    package var delivered: UInt64 = 0
    /// Changes that the target has refused.
    package var failed: UInt64 = 0
    /// Events, or deletions of replicated versions, that were dropped since the last `clear`.
    package var gap: UInt64 = 0
    package var scans = 0

    package init() {}

    package init(of queues: [QueueStatus]) {
        for counts in queues.map(\.counts) {
            backlog &+= counts.backlog
            backlogBytes &+= counts.backlogBytes
            lagMilliseconds = max(lagMilliseconds, counts.lagMilliseconds)
            delivered &+= counts.delivered
            failed &+= counts.failed
            gap &+= counts.gap
            scans += counts.scans
        }
    }

    package var isDrained: Bool { backlog == 0 && scans == 0 }
    package var hasLosses: Bool { failed > 0 || gap > 0 }
}

/// The changes of one bucket for one target and, in replication, one bucket there.
package struct QueueStatus: Codable, Sendable, Equatable {
    package enum ScanReason: String, Codable, CaseIterable, Sendable {
        case existing, overflow, resync
    }

    package var bucket: String
    package var target: String
    package var destination: String?
    package var counts = DeliveryCounts()
    package var scan: ScanReason?
    package var scannedVersions: UInt64?
    /// During a scan: all versions of the bucket, and for how long it has run.
    package var bucketVersions: UInt64?
    package var scanMilliseconds: Int64?
    package var lastDropMilliseconds: Int64?
    package var lastResyncMilliseconds: Int64?
    package var isBucketDeleted = false
    /// Its rules were put without a check of their author's rights; otherwise `nil`.
    package var needsReview: Bool?

    package init(bucket: String, target: String) {
        self.bucket = bucket
        self.target = target
    }
}

/// The state of deliveries to a target. It contains nothing that only administrators may see.
package struct TargetStatus: Codable, Sendable, Equatable {
    package enum State: String, Codable, CaseIterable, Sendable {
        /// `missing`: a bucket's configuration names a target that does not exist.
        case active, unused, paused, failing, missing
    }

    package var name: String
    package var kind: DeliveryKind
    package var state: State
    package var failure: String?
    package var failingMilliseconds: Int64?
    /// The name of the gateway that holds its lease.
    package var gateway: String?
    package var counts = DeliveryCounts()
    /// In the range where its queues are largest.
    package var queueBytes: UInt64 = 0
    package var queueLimitBytes: UInt64 = 0

    package init(name: String, kind: DeliveryKind, state: State) {
        self.name = name
        self.kind = kind
        self.state = state
    }
}

/// What `dstnode notification status` and `dstnode replication status` show.
package struct DeliveryStatus: Codable, Sendable, Equatable {
    package var targets: [TargetStatus] = []
    package var queues: [QueueStatus] = []
    package var total = DeliveryCounts()
    package var problems: [String] = []
    /// Only for replication.
    package var confirmation: DeliveryConfirmation?

    package init() {}
}

/// The result of checking that the destinations are still the ones that the queues have delivered
/// to.
package struct DeliveryConfirmation: Codable, Sendable, Equatable {
    package enum State: String, Codable, CaseIterable, Sendable {
        /// `blocked`: changes will not arrive until an operator acts.
        case unchecked, confirmed, unreachable, blocked
    }

    package var state: State
    package var reason: String?

    package init(_ state: State, reason: String? = nil) {
        self.state = state
        self.reason = reason
    }
}

package struct DeliveryFailureList: Codable, Sendable, Equatable {
    package struct Failure: Codable, Sendable, Equatable {
        package var bucket: String
        package var target: String
        package var destination: String?
        package var key: String
        package var versionId: String?
        /// Such as `put` or `deleteMarker`.
        package var change = ""
        package var changedMilliseconds: Int64 = 0
        package var reason: String

        package init(bucket: String, target: String, key: String, reason: String) {
            self.bucket = bucket
            self.target = target
            self.key = key
            self.reason = reason
        }
    }

    package var failures: [Failure] = []
    /// How many more there are.
    package var unlisted: UInt64 = 0

    package init() {}
}
