import Catalogue
import Core
import Messages
import NIOCore
import Wire

/// ``Consensus`` plus the lifecycle, space and stall reporting that a coordinator needs from
/// the host of its Raft groups.
package protocol RunningConsensus: Consensus, LogHistory, ReplicaControl {
    /// Runs the groups until cancelled.
    ///
    /// - Throws: If it cannot continue, above all after an fsync error. The process then exits.
    func run() async throws
    /// Adds the handlers for proposals, queries and Raft messages.
    func addRoutes(to routes: inout WireRoutes)
    /// Transfers all leaderships to other nodes. Best effort, and bounded in time.
    func handOver(_ reason: HandOverReason) async
    /// The applied index while this node holds the range's read lease, else `nil`.
    func leasedIndex(of range: RangeID) -> UInt64?
    /// This node's replica of a range, for snapshots; `nil` if it has none.
    func store(of range: RangeID) -> (any CatalogueStore)?
    /// The free space on this node's disk, or `nil` if it is unknown.
    var diskSpace: HostDiskSpace.Reading? { get }
    /// How urgently this node's disk needs the space that the undo history takes.
    func spacePressure() async throws -> ProtoSpacePressure
    /// The size in bytes of the largest replica, and of all temporary snapshot files.
    func fileSizes() async throws -> (largestRange: Int, snapshots: Int)
    /// Records which coordinators have too little space for more objects, with their free bytes.
    func setLowSpaceNodes(_ freeBytes: [NodeID: UInt64])
    /// The leader and the voters of each group, read without going through the event loop.
    var memberships: [(leader: NodeID?, voters: [NodeID])] { get }

    /// When each other coordinator last replied to a heartbeat of a group that this node leads.
    var heartbeatReplyTimes: [NodeID: MonotonicTime] { get }

    /// The event loop that runs the groups.
    var eventLoop: any EventLoop { get }
    /// The threads that read and apply, each with its group if it serves only one.
    var threads: [(thread: DiskThread, range: RangeID?)] { get }
    /// A number that changes with each finished job of the Raft log's thread; `nil` while that
    /// thread has no work.
    var logProgress: UInt64? { get }
    /// The same for the thread that applies a group's entries.
    func applyProgress(of range: RangeID) -> UInt64?
    /// How long recent syncs of the Raft log took.
    var syncTime: SyncTime { get }
    /// Whether this node recently transferred leadership because its Raft log's disk was slow.
    var isLogSlow: Bool { get }
    /// Replaces the set of ranges whose leadership this node leaves to other voters. Call it every
    /// second.
    func avoidLeading(_ ranges: Set<RangeID>)
}
