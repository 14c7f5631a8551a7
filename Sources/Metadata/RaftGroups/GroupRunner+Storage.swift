import Core
import NIOCore
import Raft
import RaftLog

/// Tracks one group's checkpoints. A checkpoint makes the state machine durable, after which the
/// log can drop the entries that it covers.
struct CheckpointState: Hashable {
    var isRunning = false
    var lastAt: MonotonicTime
    /// Bytes of entries handed to the state machine since `lastAt`.
    var bytes = 0
    /// The state machine is durable up to this index.
    var durable: LogIndex

    init(lastAt: MonotonicTime, durable: LogIndex) {
        self.lastAt = lastAt
        self.durable = durable
    }
}

/// Handles the reports of the log thread, the apply thread and snapshot transfers, and drives
/// checkpoints and log compaction.
///
/// All groups share one segmented log. `isPinning` means that this group's entries keep the oldest
/// segment from being deleted, so the group should compact as far as it can. A *mark* is a log
/// position with the membership at that position. A follower's *snapshot floor* is the index after
/// which the log keeps entries for it to catch up from a snapshot.
extension GroupRunner {
    // MARK: Log

    /// Handles a durable write: sends the votes and acknowledgements that had to wait for it.
    func persisted(
        _ acknowledgement: LogLane.Acknowledgement, now: MonotonicTime,
        _ effects: inout HostEffects
    ) {
        for message in acknowledgement.messages { effects.send(message, of: range) }
        node.persisted(write: acknowledgement.write, now: now)
        isDirty = true
    }

    /// Gives the core old entries that it requested from disk for a lagging follower.
    func supply(_ supply: LogLane.Supply, now: MonotonicTime) {
        node.supply(
            supply.wanted, previousTerm: supply.previousTerm, entries: supply.entries, now: now)
        isDirty = true
    }

    // MARK: State machine

    func receive(
        _ report: ApplyLane.Report, isPinning: Bool, isLowOnSpace: Bool, now: MonotonicTime,
        _ effects: inout HostEffects
    ) {
        isDirty = true
        switch report {
        case .applied(let position):
            applied = position
            node.applied(position.index)
        case .checkpointed(let durable, let bytes):
            checkpoint.isRunning = false
            // A background checkpoint may report after a newer snapshot was installed.
            checkpoint.durable = max(checkpoint.durable, durable)
            storeBytes = bytes
            compact(isPinning: isPinning, isLowOnSpace: isLowOnSpace, now: now, &effects)
        case .installed(let mark):
            // The store is durable at the snapshot. The log must restart from the same position.
            applied = mark.position
            checkpoint.durable = mark.position.index
            effects.log.append(.reset(range, mark))
        case .healthChanged: updateSuspension(now: now)
        }
    }

    /// Completes a snapshot installation, once the log durably starts at the snapshot.
    func logWasReset(now: MonotonicTime) {
        guard let installed = installing else { return }
        installing = nil
        logFirst = installed.mark.position.index.next
        node.snapshotInstalled(now: now)
        isDirty = true
    }

    /// Starts a checkpoint if enough bytes or time have accumulated, or the group pins the log.
    func checkpointIfDue(isPinning: Bool, now: MonotonicTime) {
        guard !checkpoint.isRunning, installing == nil else { return }
        let age = now.milliseconds - min(now.milliseconds, checkpoint.lastAt.milliseconds)
        let isOld = age >= policy.intervalMilliseconds && applied.index > checkpoint.durable
        guard isOld || isPinning || checkpoint.bytes >= policy.bytes else { return }
        checkpoint.isRunning = true
        checkpoint.lastAt = now
        checkpoint.bytes = 0
        handle.lane.submit(.checkpoint)
    }

    /// Drops entries that are durable in the state machine, but keeps some for lagging followers,
    /// since entries are cheaper than a snapshot. A group that pins the log keeps only the entries
    /// that followers still need, and only while there is enough free space.
    private func compact(
        isPinning: Bool, isLowOnSpace: Bool, now: MonotonicTime, _ effects: inout HostEffects
    ) {
        var index = min(checkpoint.durable, applied.index)
        if !isLowOnSpace, let floor = lowestSnapshotFloor(below: index, now: now) { index = floor }
        if !isPinning {
            let kept = UInt64(policy.keptEntries)
            index = min(
                index,
                LogIndex(rawValue: applied.index.rawValue - min(applied.index.rawValue, kept)))
        }
        if !isPinning || !isLowOnSpace {
            for peer in node.status.peers where isReplicating(peer, now: now) {
                index = min(index, peer.match)
            }
        }
        // Only uncommitted entries remain, and without a leader they may do so for long. Rewriting
        // them at the end of the log frees the old segments.
        if isPinning, index == applied.index, node.lastPosition.index > index {
            effects.log.append(.relocateEntries(range))
        }
        guard index >= logFirst, let mark = node.mark(at: index) else { return }
        node.compacted(to: index)
        logFirst = index.next
        effects.log.append(.truncate(range, mark))
    }

    /// The size that another snapshot would have while a follower depends on one; otherwise 0.
    var snapshotBytes: Int { snapshotFloors.isEmpty ? 0 : storeBytes }

    /// Updates `snapshotFloors` and returns the index up to which the log may be compacted, at most
    /// `index`; `nil` if no follower depends on a snapshot.
    ///
    /// A follower that was sent a snapshot needs the entries after it until it reaches `index`.
    /// Without them it would need one snapshot after another for as long as writes continue. A
    /// follower that stays unresponsive loses its floor, or the log would outgrow a snapshot.
    private func lowestSnapshotFloor(below index: LogIndex, now: MonotonicTime) -> LogIndex? {
        guard !snapshotFloors.isEmpty else { return nil }
        let peers = node.status.peers
        for (receiver, floor) in snapshotFloors {
            let peer = peers.first { $0.node == receiver }
            snapshotFloors[receiver] = peer.flatMap { peer in
                if peer.isReceivingSnapshot { return floor }
                let end =
                    (peer.ackedAt ?? 0)
                    + RaftHostLimits.snapshotFloorTimeoutMilliseconds(forBytes: storeBytes)
                return peer.match < index && now.milliseconds < end ? max(floor, peer.match) : nil
            }
        }
        return snapshotFloors.values.min().map { min($0, index) }
    }

    // MARK: Snapshots

    func receive(_ snapshot: ReceivedSnapshot, now: MonotonicTime) {
        received.append(snapshot)
        node.step(
            RaftMessage(
                from: snapshot.from, to: node.id, term: snapshot.term,
                kind: .snapshot(snapshot.mark)),
            now: now)
        isDirty = true
    }

    /// Installs a snapshot that arrived in this turn and that the core has accepted.
    func install(_ mark: SnapshotMark) {
        guard let slot = received.firstIndex(where: { $0.mark == mark }) else {
            preconditionFailure("a snapshot to install that never came")
        }
        let snapshot = received.remove(at: slot)
        precondition(installing == nil, "one snapshot at a time")
        installing = snapshot
        applyBacklog()
        handle.lane.submit(.install(snapshot))
    }

    func snapshotSent(
        to peer: NodeID, mark: SnapshotMark?, isDelivered: Bool, now: MonotonicTime
    ) {
        // No mark means that no snapshot could be created. Report that as a lost transfer.
        let mark = mark ?? SnapshotMark(position: applied, membership: node.membership)
        node.snapshotSent(to: peer, mark: mark, isDelivered: isDelivered, now: now)
        isDirty = true
    }
}
