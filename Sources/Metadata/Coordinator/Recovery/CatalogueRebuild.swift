import Catalogue
import Core
import Foundation
import Messages
import Raft
import RaftLog

/// Turns one file per range into the data directory of a new coordinator that is its cluster's only
/// voter: the core of `dstnode restore` and `dstnode recover`. The files come from a backup, or
/// from a *survivor*: a stopped coordinator whose data remains. See <doc:CatalogueRebuilding>.
///
/// The files are prepared in a staging directory, and replace the old ones at the commit. Call:
///
/// 1. ``finishInterrupted()``
/// 2. ``stageSurvivor(_:)``; or ``beginRestore(bytes:)``, then a file at each ``stagedPath(of:)``
/// 3. ``commit(_:as:)``; after any error, ``abandon()``
///
/// All methods block. No node may be running on the directory.
package struct CatalogueRebuild: Sendable {
    /// Where the staged catalogue comes from.
    package struct Origin: Equatable, Sendable, Codable {
        package enum Kind: String, Sendable, Codable { case restore, recover }

        package var kind: Kind
        /// The reason shown for the hold, the pause of background deletion that follows a rebuild.
        /// It names the backup and its time, or the survivor.
        package var reason: String

        package init(_ kind: Kind, reason: String) {
            self.kind = kind
            self.reason = reason
        }
    }

    /// The new coordinator, without its id.
    package struct Node: Sendable {
        package var nodeName: String
        package var address: String
        package var zone: String
        /// The version of the binary.
        package var version: String

        package init(nodeName: String, address: String, zone: String, version: String) {
            self.nodeName = nodeName
            self.address = address
            self.zone = zone
            self.version = version
        }
    }

    package struct Outcome: Equatable, Sendable {
        package var node: NodeID
        package var cluster: ClusterID
        /// The number by which nodes refuse the old, lower-numbered coordinators. It is also the
        /// new timeline, the id of the history that continues from the staged catalogue.
        package var incarnation: UInt64
        /// Whether the rebuild had to raise the feature version to `FeatureVersion.floor`.
        package var finalizedUpgrade: Bool
    }

    static let originFile = "recovery.json"
    /// The size of the new Raft log's segment. The node's first start replaces it with one of the
    /// usual size.
    private static let segmentBytes = 1 << 20

    package var directory: StagedDirectory
    package var supportedVersions = SupportedFeatureVersions.current
    /// A lower bound for ``Outcome/incarnation``, in case this clock is behind an earlier
    /// restore's.
    package var incarnationMin: UInt64 = 0
    /// An empty disk for the new Raft log, instead of `raft-log/`; for simulations.
    package var newLogDisk: (any LogDisk)?
    /// The disk's free space; `nil` if it is unknown.
    package var freeBytes: @Sendable () -> Int?
    let now: WallTime
    private let random: Randomness

    package init(directory path: String, now: WallTime, random: Randomness) {
        directory = StagedDirectory(path: path)
        freeBytes = { DataDirectory.freeBytes(at: path) }
        self.now = now
        self.random = random
    }

    var staged: StagedCatalogue {
        StagedCatalogue(
            directory: directory.stagingPath + "/catalogue", supportedVersions: supportedVersions,
            now: now, random: random)
    }

    /// Completes a run that was interrupted after its commit.
    ///
    /// - Returns: Whether there was one.
    package func finishInterrupted() throws -> Bool {
        guard try directory.isCommitted else { return false }
        try directory.finish()
        return true
    }

    /// Removes what was staged and not committed.
    package func abandon() throws { try directory.abandon() }

    package func stagedPath(of range: RangeID) -> String { staged.path(of: range) }

    /// The staged system range: cluster id and name, nodes, access keys.
    package func stagedState() throws -> ProtoChanges { try staged.systemState() }

    /// Replaces the directory's content with the staged catalogue. The cluster continues on a new
    /// timeline, and on hold: background deletion is paused, since chunks may exist that this older
    /// catalogue does not reference.
    package func commit(_ origin: Origin, as node: Node) throws -> Outcome {
        let state = try stagedState()
        let cluster = try check(state, for: node)
        let me = FormationProposal.Member(
            node: random.identifier(), address: node.address, label: node.nodeName, zone: node.zone)
        let incarnation = try nextIncarnation(after: state.timeline)
        let timeline = ProtoBeginTimeline.with {
            $0.timeline = incarnation
            $0.cause = origin.kind == .restore ? .restore : .recover
            $0.reason = Self.truncated(origin.reason)
            $0.soleCoordinator = row(of: me, version: node.version)
        }
        var marks: [(RangeID, SnapshotMark)] = []
        for range in Self.ranges(of: state) {
            let mark = try staged.makeSoleVoter(
                of: range, voter: me.node, timeline: range == .system ? timeline : nil)
            marks.append((range, mark))
            try directory.afterStep("hand over \(range)")
        }
        try DurableFile.syncDirectory(staged.directory)
        try writeLog(startingAt: marks)
        var proposal = FormationProposal(
            id: random.identifier(), cluster: cluster, members: [me],
            settings: FormationProposal.Settings(
                clusterName: state.clusterName,
                replicationFactor: Int(state.settings.replicationFactor),
                rangeCount: state.ranges.count,
                repairDelayMilliseconds: state.settings.repairDelayMs),
            proposer: me.node)
        proposal.incarnation = incarnation
        try writeRecords(proposal, origin)
        try directory.commit(as: NodeIdentity(node: me.node, cluster: cluster, role: .coordinator))
        return Outcome(
            node: me.node, cluster: cluster, incarnation: incarnation,
            finalizedUpgrade: state.featureVersion < FeatureVersion.floor)
    }

    // MARK: Steps

    static func ranges(of state: ProtoChanges) -> [RangeID] {
        [.system] + state.ranges.map { RangeID(rawValue: $0.range) }
    }

    /// The directory's coordinator; `nil` if it has no identity.
    func identity() throws -> NodeIdentity? {
        guard let identity = try DataDirectory.read(directory.path) else { return nil }
        guard identity.role == .coordinator else {
            throw DataDirectoryError.otherRole(
                path: directory.path, found: identity.role, wanted: .coordinator)
        }
        return identity
    }

    /// Creates the staging directory, if the disk can take a catalogue of this size.
    func beginStaging(bytes: Int) throws {
        // This comes first because it frees the space of an interrupted run's files.
        try directory.begin()
        // The node needs a log segment to start.
        let logBytes = CatalogueBudget(directory: directory.path).segmentBytes
        let needed = bytes + logBytes + DataDirectory.freeBytesMin
        if let free = freeBytes(), free < needed {
            throw RebuildError.tooLittleSpace(
                path: directory.path, neededBytes: needed, freeBytes: free)
        }
        try directory.makeDirectory(staged.directory)
    }

    /// The incarnation in `formation.json`, or 0 if that is unreadable. That is harmless, because
    /// the catalogue's timeline is at least as high.
    var formerIncarnation: UInt64 {
        (try? FormationStore(directory: directory.path).load())?.proposal?.incarnation ?? 0
    }

    /// Refuses a catalogue of another cluster, or one in which the new coordinator's name is taken.
    private func check(_ state: ProtoChanges, for node: Node) throws -> ClusterID {
        guard let cluster = ClusterID(bytes: state.cluster) else {
            throw RebuildError.noReplica(.system)
        }
        if let known = try identity()?.cluster, known != cluster {
            throw RebuildError.otherCluster(found: cluster, directory: known)
        }
        let isTaken = state.nodes.contains {
            $0.name == node.nodeName && $0.role != .coordinator
                && [.member, .draining].contains($0.membership)
        }
        if isTaken { throw RebuildError.nameTaken(node.nodeName) }
        return cluster
    }

    /// The current time in milliseconds, so that two restores of one backup differ, or a higher
    /// number if needed to exceed all earlier ones.
    private func nextIncarnation(after timeline: UInt64) throws(RebuildError) -> UInt64 {
        let highest = min(max(timeline, formerIncarnation), CatalogueLimits.timelineMax)
        let next = max(UInt64(clamping: now.milliseconds), highest + 1, incarnationMin)
        // Keep the upper half of the numbers free for later timelines.
        guard next <= max(CatalogueLimits.timelineMax / 2, highest + 1),
            next < CatalogueLimits.timelineMax
        else { throw .incarnationOutOfRange(next) }
        return next
    }

    private func row(of me: FormationProposal.Member, version: String) -> ProtoNode {
        .with {
            $0.id = me.node.data
            $0.name = me.label
            $0.role = .coordinator
            $0.address = me.address
            $0.zone = me.zone
            $0.version = version
            $0.featureVersionMax = UInt32(supportedVersions.newest)
        }
    }

    /// Writes a Raft log without entries, in which each range continues from the given position.
    private func writeLog(startingAt marks: [(RangeID, SnapshotMark)]) throws {
        let path = directory.stagingPath + "/raft-log"
        try directory.makeDirectory(path)
        let log = try RaftLog(
            disk: newLogDisk ?? FileDisk(directory: path), segmentBytes: Self.segmentBytes,
            seed: random.next())
        for (range, mark) in marks {
            try log.reset(range, to: mark)
            let state = HardState(term: mark.position.term, votedFor: nil)
            try log.append([GroupWrite(range: range, hardState: state)])
        }
        try log.sync()
        try directory.afterStep("write the log")
    }

    private func writeRecords(_ proposal: FormationProposal, _ origin: Origin) throws {
        var record = FormationRecord()
        record.phase = .formed(proposal)
        try FormationStore(directory: directory.stagingPath).save(record)
        try GroupsStartedMarker(directory: directory.stagingPath).write()
        let encoder = JSONEncoder()
        encoder.outputFormatting = .sortedKeys
        try DurableFile.replace(
            directory.stagingPath + "/" + Self.originFile, with: Array(try encoder.encode(origin)))
        try directory.afterStep("write the records")
    }

    private static func truncated(_ text: String) -> String {
        var text = String(text.prefix(CatalogueLimits.textBytesMax))
        while text.utf8.count > CatalogueLimits.textBytesMax { text.removeLast() }
        return text
    }
}
