import Core

/// Decides which process may act as a node when several send heartbeats with its identity, as after
/// a disk or VM was cloned. Pure; used by ``HeartbeatService``.
///
/// A restart and a clone look the same at first. They differ in whether the previously accepted
/// process, the *owner*, keeps sending heartbeats, so a new process waits until that is known.
struct ProcessLedger: Sendable {
    /// What a heartbeat reports about its sender.
    struct Claim: Sendable {
        var process: Process
        var uptimeMilliseconds: UInt64
        /// The heartbeat is a shutdown notice.
        var isLeaving = false
        /// The catalogue has another address for this node. A process may be running there that has
        /// not sent a heartbeat to this leader yet.
        var isRegisteredElsewhere = false
    }

    struct Process: Hashable, Sendable {
        var id: UInt64
        var address: String
    }

    enum Verdict: Equatable, Sendable {
        /// `isNew`: this is the owner's first heartbeat that this leader accepts.
        case accept(isNew: Bool)
        case wait
        /// `mayHaveServed`: the refused process may hold copies that the owner lacks.
        case refuse(ownerAddress: String, mayHaveServed: Bool)
    }

    private struct ProcessRecord {
        let process: Process
        let startedAt: Int64
        /// When its first heartbeat arrived under the current owner; `nil` before that.
        var firstAt: Int64?
        var lastAt: Int64
        var isLeaving: Bool
        var wasOwner = false
    }

    private struct Entry {
        var owner: ProcessRecord?
        var others: [ProcessRecord] = []
    }

    /// An owner without a heartbeat for this long is assumed to have exited.
    static let ownerTimeoutMilliseconds = Int64(Liveness.suspectAfterMilliseconds)
    /// Two processes are both running if both send heartbeats this long after the new one's first.
    /// The margin allows for a heartbeat that was still in flight when its sender died.
    static let overlapMilliseconds: Int64 = 900
    /// An owner that has run for this long is not displaced by an older process.
    static let establishedMilliseconds: Int64 = 30_000
    private static let othersMax = 8

    private var entries: [NodeID: Entry] = [:]
    /// Since when heartbeats of any node have arrived without a gap. Before that, this node may not
    /// have been the leader or running, so a missing heartbeat proves nothing.
    private var listeningSince: Int64 = 0
    private var lastHeartbeatAt: Int64?

    /// - Parameter now: Monotonic milliseconds.
    mutating func evaluate(_ claim: Claim, of node: NodeID, now: Int64) -> Verdict {
        if lastHeartbeatAt.map({ now - $0 >= Self.ownerTimeoutMilliseconds }) ?? true {
            listeningSince = now
        }
        lastHeartbeatAt = now
        var entry = entries[node] ?? Entry()
        defer { entries[node] = entry }
        if entry.owner?.process == claim.process {
            entry.owner?.lastAt = now
            entry.owner?.isLeaving = claim.isLeaving
            return .accept(isNew: false)
        }
        var sender =
            entry.others.first { $0.process == claim.process }
            ?? ProcessRecord(
                process: claim.process,
                startedAt: now - Int64(min(claim.uptimeMilliseconds, 1 << 48)), firstAt: now,
                lastAt: now, isLeaving: false)
        sender.lastAt = now
        sender.isLeaving = claim.isLeaving
        sender.firstAt = sender.firstAt ?? now
        let verdict = verdict(on: sender, claim, owner: entry.owner, now: now)
        entry.others.removeAll { $0.process == claim.process }
        if case .accept = verdict {
            sender.wasOwner = true
            entry.others += entry.owner.map { [$0] } ?? []
            for index in entry.others.indices { entry.others[index].firstAt = nil }
            entry.owner = sender
        } else {
            entry.others.append(sender)
        }
        entry.others = entry.others.suffix(Self.othersMax)
        return verdict
    }

    /// Drops the nodes that are no longer in the catalogue, which bounds the ledger's size.
    mutating func forget(where isGone: (NodeID) -> Bool) {
        entries = entries.filter { !isGone($0.key) }
    }

    private func verdict(
        on sender: ProcessRecord, _ claim: Claim, owner: ProcessRecord?, now: Int64
    ) -> Verdict {
        let isTooEarly =
            claim.isRegisteredElsewhere && now - listeningSince < Self.ownerTimeoutMilliseconds
        guard let owner, now - owner.lastAt < Self.ownerTimeoutMilliseconds else {
            return isTooEarly && owner?.isLeaving != true ? .wait : .accept(isNew: true)
        }
        // The shutdown notice of another process must not mark the owner as stopped.
        if claim.isLeaving { return .wait }
        let isSuccessor = owner.lastAt <= sender.startedAt
        let isAtSameAddress = owner.process.address == sender.process.address
        // A restart: the owner has shut down, or the sender started at the owner's address after
        // the owner's last heartbeat.
        if owner.isLeaving && !sender.wasOwner || isSuccessor && isAtSameAddress {
            return .accept(isNew: true)
        }
        let overlap = owner.lastAt - (sender.firstAt ?? now)
        guard overlap >= Self.overlapMilliseconds, !owner.isLeaving else { return .wait }
        let isOlder = sender.startedAt < owner.startedAt
        // The original was unreachable for a moment, and a clone took its place.
        if isOlder, now - owner.startedAt < Self.establishedMilliseconds {
            return .accept(isNew: true)
        }
        return .refuse(
            ownerAddress: owner.process.address, mayHaveServed: sender.wasOwner || isOlder)
    }
}
