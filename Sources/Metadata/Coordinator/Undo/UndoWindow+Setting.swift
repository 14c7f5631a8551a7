import ClusterView
import Core

extension UndoWindow {
    /// The coordinators' `UNDO_WINDOW`, if all live ones have the same and it has not been applied
    /// yet. Removing the setting leaves the window as it is.
    static func newSetting(in state: ClusterState, _ liveness: [NodeID: Liveness.Entry]) -> Int64? {
        // A coordinator that has not reported yet has no setting, which postpones the decision.
        let settings: Set<Int64?> = Set(
            state.nodes.values.filter { $0.role == .coordinator && $0.isMember }
                .map { liveness[$0.id] }.filter { $0?.state != .down && $0?.state != .stopped }
                .map { $0?.report.undoWindowMilliseconds })
        guard settings.count == 1, case let setting?? = settings.first, isValid(setting),
            setting != state.configuredUndoWindowMilliseconds
        else { return nil }
        return setting
    }
}
