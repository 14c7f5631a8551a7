package struct FsckRoutes: Sendable {
    package let start = AdminRoute<NoBody, FsckProgress>(
        "POST /fsck", .runFsck, "Request a check that all copies exist")
    package let show = AdminRoute<NoBody, FsckProgress>(
        "GET /fsck", .getStatus, "Show the progress of the check")
    package let deep = AdminRoute<FsckCursor, DeepCheckPage>(
        "POST /fsck/deep", .runFsck, "Read and decrypt one page of objects")
    package let damaged = AdminRoute<FsckCursor, DamagedPage>(
        "POST /fsck/damaged", .runFsck, "List one page of damaged objects")
}

/// The last census of every range, and its unrepaired findings. A census checks that every
/// referenced chunk is on its replica nodes.
package struct CensusReport: Codable, Sendable, Equatable {
    /// Of the range that has waited longest; `nil` until every range has had a census.
    package var finishedMilliseconds: Int64?
    package var ageSeconds: Int64?
    /// A requested census has not finished.
    package var isPending = false
    package var objects: UInt64 = 0
    package var chunks: UInt64 = 0
    package var presentCopies: UInt64 = 0
    /// On nodes that did not respond.
    package var unknownCopies: UInt64 = 0
    /// Found missing or corrupt, and not repaired yet.
    package var missingCopies: UInt64 = 0
    package var damagedObjects: UInt64 = 0
    /// Those of them that have data without a good copy.
    package var unreadableObjects: UInt64 = 0

    package init() {}
}

/// The progress of the census, the repairs and the replica comparison, which `dstnode fsck` polls.
package struct FsckProgress: Codable, Sendable, Equatable {
    package struct Copies: Codable, Sendable, Equatable {
        package var missing: UInt64 = 0
        package var unknown: UInt64 = 0

        package init() {}
    }

    /// One completed census of one range.
    package struct Census: Codable, Sendable, Equatable {
        /// The newest request when it began.
        package var request: UInt64 = 0
        package var objects: UInt64 = 0
        package var chunks: UInt64 = 0
        package var presentCopies: UInt64 = 0
        /// Queued for repair by a recent write.
        package var inFlightCopies: UInt64 = 0
        /// Without a copy on the nodes that responded.
        package var unverifiedChunks: UInt64 = 0
        /// Chunks of damaged objects that the full table could not take.
        package var unlistedChunks: UInt64 = 0
        /// By name, the nodes that have missing or unknown copies.
        package var nodes: [String: Copies] = [:]

        package init() {}
    }

    /// The last comparison of a range's replicas.
    package struct Comparison: Codable, Sendable, Equatable {
        package var request: UInt64 = 0
        /// Names of coordinators.
        package var differing: [String] = []
        package var rebuilt: [String] = []
        /// No majority agrees, so nothing is rebuilt.
        package var isUndecided = false
        /// Names of the coordinators that took no part, or missed some of it.
        package var unknown: [String]?
        /// One of those responds, so the replicas are compared again.
        package var isRepeated: Bool?

        package init() {}
    }

    package struct Range: Codable, Sendable, Equatable {
        package var objects: UInt64 = 0
        package var last: Census?
        /// Of the census in progress.
        package var runningRequest: UInt64?
        package var checkedObjects: UInt64?
        /// Repairs that findings have queued: all so far, and those that are left.
        package var repairsQueued: UInt64 = 0
        package var repairsLeft: UInt64 = 0
        /// Positions in the repair queue: of its first row (0 if empty), and of the newest so far.
        package var oldestRepair: UInt64 = 0
        package var newestRepair: UInt64 = 0

        package init() {}
    }

    /// The number of the newest request for a census.
    package var request: UInt64 = 0
    /// By name: every data range.
    package var ranges: [String: Range] = [:]
    /// By name of the range.
    package var comparisons: [String: Comparison] = [:]
    /// Changes while a comparison advances.
    package var comparedRows: UInt64 = 0
    /// By name of the range: how far a running comparison is, in percent. `nil` if there is none.
    package var comparing: [String: Double]?
    /// By name of the range: the damage of its only replica. `nil` if there is none.
    package var damage: [String: String]?

    package init() {}
}

package struct FsckCursor: Codable, Sendable, Equatable {
    package static let rule: String =
        #"The body must be {} or {"cursor": `next` of the previous page}."#

    /// `next` of the previous page; `nil`: the beginning.
    package var cursor: String?

    package init(_ cursor: String?) { self.cursor = cursor }
}

package struct DamagedObject: Codable, Sendable, Equatable {
    package var bucket: String
    package var key: String
    /// Absent for the null version, which is the only one in a bucket without versioning.
    package var versionId: String?
    /// Only of a multipart upload in progress.
    package var uploadId: String?
    /// `true`: a removed version in the undo history. `dstnode undo purge` drops it.
    package var isRemoved: Bool?
    /// One damaged part; others may be damaged too.
    package var part: UInt32?
    /// `noCopy`, `unavailable`, `corrupt`, `undecryptable`, `tombstone`, `badCopy` or `missingKey`.
    package var damage: String
    package var foundMilliseconds: Int64?

    package init(bucket: String, key: String, damage: String) {
        self.bucket = bucket
        self.key = key
        self.damage = damage
    }
}

package struct DamagedPage: Codable, Sendable, Equatable {
    package var objects: [DamagedObject] = []
    /// `nil` on the last page.
    package var next: String?

    package init() {}
}

package struct DeepCheckPage: Codable, Sendable, Equatable {
    package var objects: UInt64 = 0
    /// Decrypted, over all copies.
    package var bytes: UInt64 = 0
    /// Under customers' keys, and therefore verified only by the storage nodes' checksums.
    package var customerKeyBytes: UInt64 = 0
    package var corruptCopies: UInt64 = 0
    package var unknownCopies: UInt64 = 0
    /// Findings that the full table of damaged objects could not take.
    package var unlistedChunks: UInt64 = 0
    /// Encrypted with a key that this gateway lacks, and therefore not checked.
    package var missingKey: [DamagedObject] = []
    /// `nil` on the last page.
    package var next: String?

    package init() {}
}
