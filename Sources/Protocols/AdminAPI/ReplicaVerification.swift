package struct ReplicaRoutes: Sendable {
    package let resync = AdminRoute<NoBody, DeliveryStatus>(
        "POST /replication/{bucket?}/resync", .administer, "Replicate all versions again",
        query: [.text("target")])
    package let confirm = AdminRoute<NoBody, DeliveryStatus>(
        "GET /replication/{bucket?}/confirm", .getStatus, "Ask whether destinations are the same",
        query: [.text("target")])
    package let verify = AdminRoute<ReplicaVerifyRequest, ReplicaVerifyPage>(
        "POST /replication/{bucket}/verify", .administer, "Compare one page with a destination")
}

/// One step of the comparison of a bucket with one of its destinations. The caller holds all state.
package struct ReplicaVerifyRequest: Codable, Sendable, Equatable {
    package var target: String
    package var destination: String
    package var deep: Bool?
    /// The `next` of the step before; `nil` at first.
    package var cursor: ReplicaVerifyPage.Cursor?
    /// One of the `reads` of an earlier step, to be done instead of a page.
    package var read: ReplicaVerifyPage.Read?

    package init(target: String, destination: String, deep: Bool) {
        (self.target, self.destination, self.deep) = (target, destination, deep)
    }
}

package struct ReplicaVerifyPage: Codable, Sendable, Equatable {
    /// The bucket's listing is walked first, and then the destination's.
    package struct Cursor: Codable, Sendable, Equatable {
        package var isAtDestination: Bool
        package var key: String?
        package var versionId: String?

        package init(isAtDestination: Bool, key: String? = nil, versionId: String? = nil) {
            (self.isAtDestination, self.key, self.versionId) = (isAtDestination, key, versionId)
        }
    }

    /// A version whose bytes from `offset` on are still to be compared.
    package struct Read: Codable, Sendable, Equatable {
        package var key: String
        package var versionId: String
        package var offset = 0

        package init(key: String, versionId: String) {
            (self.key, self.versionId) = (key, versionId)
        }
    }

    /// Versions and delete markers of the bucket.
    package var compared = 0
    package var notSelected = 0
    package var bytesCompared = 0
    package var differences: [ReplicaDifference] = []
    package var reads: [Read] = []
    /// `nil` after the last page, and after a read.
    package var next: Cursor?

    package init() {}
}

package struct ReplicaDifference: Codable, Sendable, Equatable {
    package enum Kind: String, Codable, CaseIterable, Sendable {
        case missing, extra, content, tags, retention, legalHold, current
    }

    package var kind: Kind
    package var key: String
    /// Of an extra version, its id at the destination.
    package var versionId: String
    package var isDeleteMarker: Bool
    package var detail: String

    package init(_ kind: Kind, key: String, versionId: String, isDeleteMarker: Bool, detail: String)
    {
        (self.kind, self.key, self.versionId) = (kind, key, versionId)
        (self.isDeleteMarker, self.detail) = (isDeleteMarker, detail)
    }
}

/// What `dstnode replication verify` prints.
package struct ReplicaVerifyReport: Codable, Sendable, Equatable {
    package struct Destination: Codable, Sendable, Equatable {
        package static let listedMax = 1_000

        package var bucket: String
        package var target: String
        package var destination: String
        package var compared = 0
        package var notSelected = 0
        package var bytesCompared = 0
        /// Of all differences, by their kind.
        package var counts: [String: Int] = [:]
        /// The first ``listedMax``.
        package var differences: [ReplicaDifference] = []

        package init(bucket: String, target: String, destination: String) {
            (self.bucket, self.target, self.destination) = (bucket, target, destination)
        }

        package var differenceCount: Int { counts.values.reduce(0, +) }

        package mutating func add(_ page: ReplicaVerifyPage) {
            compared += page.compared
            notSelected += page.notSelected
            bytesCompared += page.bytesCompared
            for difference in page.differences { counts[difference.kind.rawValue, default: 0] += 1 }
            differences += page.differences.prefix(Self.listedMax - differences.count)
        }
    }

    package var agree: Bool
    package var destinations: [Destination]

    package init(_ destinations: [Destination]) {
        self.destinations = destinations
        agree = destinations.allSatisfy { $0.differenceCount == 0 }
    }
}
