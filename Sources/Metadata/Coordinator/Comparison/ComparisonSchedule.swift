import Core
import Foundation
import Messages

/// Decides when a range's leader compares the coordinators' replicas of that range. Pure.
struct ComparisonSchedule: Sendable {
    enum Reason: Sendable {
        /// A census (a check of the chunks on storage nodes) was requested, as by `dstnode fsck`.
        /// Such a request includes a comparison.
        case requested
        case scheduled
        /// A member reports damage or requests a comparison, or one that the last comparison did
        /// not verify is available again.
        case followUp
    }

    /// The pause before a follow-up doubles with each one that leaves a member unverified.
    static let followUp = Backoff(from: .seconds(1), to: .seconds(600))
    /// The least pause before a follow-up that only a member's read error calls for.
    static let readErrorMilliseconds: Int64 = 60_000
    static let checkpointAgeMillisecondsMax: Int64 = 3_600_000

    /// The result of the last comparison.
    let last: ProtoComparisonStatus
    /// The number of the newest census request; 0 if none is known.
    let request: UInt64
    /// The time between scheduled comparisons (`FSCK_INTERVAL`); `nil` if there are none.
    let intervalMilliseconds: Int64?
    let now: WallTime

    /// Whether a request is pending. Any number other than the last comparison's counts, not only a
    /// higher one: a damaged replica may have recorded a wrong number.
    var isRequested: Bool { request != 0 && request != last.censusRequest }

    /// Why a comparison is due; `nil` if none is.
    ///
    /// - Parameter replies: The replies of the members that responded.
    func reason(members: Set<NodeID>, replies: [NodeID: ProtoDigestReply]) -> Reason? {
        if isRequested { return .requested }
        if needsFollowUp(members: members, replies: replies) { return .followUp }
        guard let intervalMilliseconds, hasPassed(intervalMilliseconds, since: last.startedMs)
        else { return nil }
        return .scheduled
    }

    /// The checkpoint of an interrupted comparison, if it is recent and for the same request.
    var checkpoint: ProtoComparisonCheckpoint? {
        let saved: ProtoComparisonCheckpoint = last.checkpoint
        return last.hasCheckpoint && saved.censusRequest == request
            && !hasPassed(Self.checkpointAgeMillisecondsMax, since: saved.savedMs) ? saved : nil
    }

    private func needsFollowUp(members: Set<NodeID>, replies: [NodeID: ProtoDigestReply]) -> Bool {
        let compared = Set(nodes: last.verified + last.differing + last.unknown)
        if !last.differing.isEmpty, compared != members { return true }
        let unverified = Set(nodes: last.differing + last.unknown)
        let available = replies.filter { !$0.value.isRebuilding }
        let delay = Self.followUp.delay(afterRetries: Int(clamping: last.attempts))
        let pause = Int64(delay.wholeMilliseconds)
        if available.contains(where: {
            $0.value.isDamaged || $0.value.wantsComparison || unverified.contains($0.key)
        }) {
            return hasPassed(pause, since: last.finishedMs)
        }
        return available.values.contains(where: \.hadReadError)
            && hasPassed(max(pause, Self.readErrorMilliseconds), since: last.finishedMs)
    }

    /// A time far in the future, from a clock that was ahead, counts as passed.
    private func hasPassed(_ milliseconds: Int64, since time: Int64) -> Bool {
        let (age, overflowed) = now.milliseconds.subtractingReportingOverflow(time)
        return overflowed || age.magnitude >= milliseconds.magnitude
    }
}

extension ProtoComparisonStatus {
    /// Whether this status replaces `other`. Before the first comparison the earliest start time
    /// wins, so that new coordinators do not postpone that comparison.
    func supersedes(_ other: Self) -> Bool {
        if sequence != other.sequence { return sequence > other.sequence }
        return sequence == 0 ? startedMs < other.startedMs : startedMs > other.startedMs
    }

    /// Whether both describe the same comparison, and this one has a later checkpoint of the next.
    func continues(_ other: Self) -> Bool {
        sequence == other.sequence && !other.supersedes(self)
            && checkpoint.savedMs > other.checkpoint.savedMs
    }

    /// Whether the node's replica differs from a majority that agrees.
    func ordersRebuild(of node: NodeID) -> Bool { !isUndecided && differing.contains(node.data) }

    /// The status that follows this one, without its times and totals.
    func next(
        _ verdict: ComparisonTally.Verdict, request: UInt64, reason: ComparisonSchedule.Reason
    ) -> Self {
        func list(_ nodes: Set<NodeID>) -> [Data] { nodes.sorted().map(\.data) }
        var next = Self()
        next.sequence = sequence &+ 1
        next.censusRequest = request == 0 ? censusRequest : request
        next.verified = list(verdict.verified)
        next.differing = list(verdict.differing)
        next.unknown = list(verdict.unknown)
        next.isUndecided = verdict.isUndecided
        if reason == .followUp {
            let earlier = Set(nodes: rebuilt + (isUndecided ? [] : differing))
            next.rebuilt = list(earlier.intersection(verdict.verified))
            let isComplete = verdict.differing.isEmpty && verdict.unknown.isEmpty
            next.attempts = isComplete ? 0 : attempts &+ 1
        }
        return next
    }
}

extension Set<NodeID> {
    /// Skips elements that are not valid node ids.
    init(nodes: [Data]) { self.init(nodes.compactMap { NodeID(bytes: $0) }) }
}
