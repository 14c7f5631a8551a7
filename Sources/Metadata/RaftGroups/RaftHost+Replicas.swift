import Catalogue
import Core
import Messages
import Raft

/// Replaces a damaged or diverged replica with a snapshot from another coordinator. The Raft core
/// is not involved, so the log and the votes are kept. ``ReplicaControl`` documents each method.
///
/// A *quarantined* replica is out of use until it is rebuilt; a marker file keeps it so across
/// restarts. A group's `lane` is its store with the thread that applies entries to it.
extension RaftHost: ReplicaControl {
    package func health(of range: RangeID) -> ReplicaHealth {
        handles[range]?.lane.health ?? ReplicaHealth()
    }

    package func isOnlyVoter(of range: RangeID) -> Bool { handles[range]?.state.voters == [me] }

    package func report(_ error: CatalogueError, of range: RangeID) async {
        inbox.report(error, of: range)
        // The loop handles events in order, so this waits until it has handled the report.
        await onLoop(or: ()) { _ in }
    }

    package func finish(_ conversion: ChecksumConversion, of range: RangeID) async throws {
        guard let lane = handles[range]?.lane else { return }
        try await lane.onThread { [inbox] in
            do throws(CatalogueError) { try conversion.finish() } catch {
                // A failed swap that has left the store closed stops the process.
                if (lane.store as? SQLiteStore)?.isOpen == false {
                    inbox.post(.failed(.whileRunning(range, error)))
                }
                throw error
            }
        }
        // With checksums, a sole voter's checkpoint writes a second copy of the system range.
        if range == .system { lane.submit(.checkpoint) }
    }

    package func confirmRefusals(by check: @escaping RefusalCheck) {
        refusalCheck.withLock { $0 = check }
    }

    package func digest(of range: RangeID, token: UInt64) -> ProtoSpanDigest? {
        handles[range]?.store.digest(token: token)
    }

    package func announceCommit(of range: RangeID) async {
        await onLoop(or: ()) { loop in
            loop.group(range)?.node.announceCommit()
            loop.group(range)?.isDirty = true
        }
    }

    package func comparisonCompleted(of range: RangeID) {
        handles[range]?.lane.updateHealth { $0.hadReadError = false }
    }

    package func countComparison(differences: Int) {
        counters.comparisonWasLed(differences: differences)
    }

    package func quarantine(_ range: RangeID, successors: Set<NodeID>) async throws {
        guard let lane = handles[range]?.lane else { return }
        lane.updateHealth {
            $0.isSuspended = true
            $0.isQuarantined = true
        }
        let clocks = clocks
        await onLoop(or: ()) {
            $0.group(range)?.updateSuspension(successors: successors, now: clocks.monotonic)
        }
        let files = QuarantineFiles(directory: directory, range: range, me: me)
        // Checked again on the apply thread, where a rebuild may have ended the quarantine.
        try await lane.onThread { if lane.health.isQuarantined { try files.writeMarker() } }
    }

    package func rebuild(
        _ range: RangeID, from source: NodeID, request: (UInt64) async throws -> Void
    ) async throws {
        guard let lane = handles[range]?.lane, lane.health.isQuarantined else {
            throw ReplacementError.notQuarantined
        }
        let snapshot = try await receiver.replacement(of: range, from: source) {
            try await request(lane.position)
        }
        defer { SnapshotFile.remove(snapshot.path) }
        let files = QuarantineFiles(directory: directory, range: range, me: me)
        let bytesAboveReserve = diskSpace.map { $0.freeBytes - $0.reservedBytes } ?? .max
        try await lane.onThread {
            let bytes = lane.store.byteCount
            // Keep the old file only if it is small and there is ample free space.
            let isCheap = bytes <= min(RaftHostLimits.discardedBytesMax, bytesAboveReserve / 4)
            // The marker outlasts the swap, so a crash in between restarts in quarantine.
            try files.writeMarker()
            try lane.replace(with: snapshot, keepingOldAt: isCheap ? files.discardedPath : nil)
            try files.removeMarker()
            lane.resume()
        }
        counters.replicaWasRebuilt()
    }

    package func sendReplacement(
        of range: RangeID, to node: NodeID, from index: UInt64
    ) async throws {
        guard let store = store(of: range) else { throw ReplacementError.inDoubt }
        guard store.appliedIndex >= max(index, 1) else { throw ReplacementError.behind }
        guard !isSendingReplacement.exchange(true, ordering: .acquiringAndReleasing) else {
            throw ReplacementError.busy
        }
        defer { isSendingReplacement.store(false, ordering: .releasing) }
        let job = SnapshotJob(range: range, node: node, term: .zero, indexMin: index)
        guard await sender.send(job) else { throw ReplacementError.notDelivered }
    }
}
