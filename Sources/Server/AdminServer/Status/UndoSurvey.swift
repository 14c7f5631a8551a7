import AdminAPI
import ClusterView
import Core
import Messages

/// Describes the undo history for `dstnode status`. Pure.
struct UndoSurvey {
    private let state: ClusterState
    /// Of each data range, from the replica that has applied the most.
    private let totals: [ProtoHistoryTotals]

    init(_ survey: ClusterSurvey) {
        state = survey.state
        let replicas: [ProtoGroupStatus] = survey.replies.flatMap(\.groups).filter(\.hasHistory)
        totals = Dictionary(grouping: replicas, by: \.range).sorted { $0.key < $1.key }.compactMap {
            $0.value.max { $0.appliedIndex < $1.appliedIndex }?.history
        }
    }

    /// The size of the removed versions whose chunks give way to new objects, counted once.
    var reclaimableBytes: UInt64 {
        state.hold.isSet ? 0 : UInt64(clamping: totals.reduce(0) { $0 + $1.chunkBytes })
    }

    func describe(in report: inout ClusterReport) {
        guard !totals.isEmpty, totals.count == state.ranges.count else { return }
        var status = UndoStatus(windowMilliseconds: state.undoWindowMilliseconds)
        status.versions = UInt64(clamping: totals.reduce(0) { $0 + $1.versions })
        status.bytes = UInt64(clamping: totals.reduce(0) { $0 + $1.bytes })
        if let since = totals.map(\.completeUs).max(), since > 0 {
            status.completeSinceMilliseconds = max(
                (since + 999) / 1000, Int64(clamping: state.timeline))
        }
        status.isShortened = totals.contains { $0.evictedUs > 0 }
        report.undo = status
        report.space?.usableBytes &+= reclaimableBytes
        let notes: [String] =
            (status.isShortened ? [Self.shortened] : [])
            + unfinished.map { "an undo has not finished; `\($0.command)` continues it" }
        if !notes.isEmpty { report.notes = (report.notes ?? []) + notes }
    }

    /// A run whose keys are permanently lost never ends, so it is noted only for a day.
    private var unfinished: [ProtoUndoRun] {
        totals.flatMap { range in
            range.unfinished.filter {
                $0.startedMs + UndoRun.resumeMilliseconds > range.clockUs / 1000
            }
        }
    }

    private static let shortened: String =
        "the undo history was shortened because a disk had less than a quarter free: add space to "
        + "keep the whole window"
}
