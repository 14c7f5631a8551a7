package struct SalvageRoutes: Sendable {
    package let start = AdminRoute<NewSalvage, SalvagePage>(
        "POST /salvage", .administer, "Start a salvage, in place of any other on this gateway")
    package let poll = AdminRoute<SalvagePoll, SalvagePage>(
        "POST /salvage/poll", .administer, "Read the next page of a salvage")
}

/// The request to start a salvage, which recovers objects from chunks that the catalogue does not
/// reference.
package struct NewSalvage: Codable, Sendable {
    package static let defaultBucket = "lost-found"

    /// `nil`: ``defaultBucket``, and only if salvage created it.
    package var bucket: String?
    package var dryRun: Bool?

    package init(bucket: String?, dryRun: Bool) {
        self.bucket = bucket
        self.dryRun = dryRun
    }
}

package struct SalvagePoll: Codable, Sendable {
    package var id: String
    /// How many objects the client has received: the response begins with the next one.
    package var received: Int

    package init(id: String, received: Int) {
        self.id = id
        self.received = received
    }
}

/// The response to both requests.
package struct SalvagePage: Codable, Sendable {
    package enum State: String, Codable, CaseIterable, Sendable {
        case running
        /// It has ended, and this page has its last objects.
        case ended
        /// This gateway has no salvage of that id.
        case unknown
    }

    package var id: String
    package var state: State
    package var objects: [SalvagedObject] = []
    package var summary: SalvageSummary?

    package init(id: String, state: State) {
        self.id = id
        self.state = state
    }
}

/// One lost write.
package struct SalvagedObject: Codable, Hashable, Sendable {
    /// The original bucket and key.
    package var bucket: String
    package var key: String
    package var writtenMilliseconds: Int64
    package var size: Int
    /// `whole`, `unconfirmed` (a multipart upload without gaps) or `incomplete`.
    package var completeness: String
    /// `copied`, `wouldCopy`, `alreadyCopied`, `skipped` or `failed`.
    package var action: String
    /// The key of the copy; absent if there is nothing to copy.
    package var salvagedKey: String?
    package var notes: [String] = []

    package init(
        bucket: String, key: String, writtenMilliseconds: Int64, size: Int, completeness: String,
        action: String
    ) {
        self.bucket = bucket
        self.key = key
        self.writtenMilliseconds = writtenMilliseconds
        self.size = size
        self.completeness = completeness
        self.action = action
    }
}

package struct SalvageSummary: Codable, Sendable {
    /// Receives the copies.
    package var bucket: String
    package var dryRun: Bool
    /// Scans of all storage nodes, and the chunks that the last one has seen.
    package var passes = 0
    package var scannedChunks = 0
    /// Bytes read for copies so far, retries included.
    package var transferredBytes = 0
    /// Objects that were copied, or that a dry run would copy, and their size.
    package var copied = 0
    package var copiedBytes = 0
    package var alreadyCopied = 0
    package var failed = 0
    /// Objects with gaps, copied or not.
    package var incomplete = 0
    /// Writes that were in flight at the hold or came later, and superseded parts.
    package var leftOut = 0
    /// Unreferenced chunks without a readable owner record, and the reason for the first.
    package var unreadableChunks = 0
    package var unreadableReason: String?
    /// Storage nodes that were not scanned completely: the reason by node name.
    package var skippedNodes: [String: String] = [:]
    /// Why the salvage stopped early.
    package var error: String?

    package init(bucket: String, dryRun: Bool) {
        self.bucket = bucket
        self.dryRun = dryRun
    }
}
