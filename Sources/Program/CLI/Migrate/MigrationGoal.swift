import AdminAPI

/// What a command waits for, and whether a status settles it.
enum MigrationGoal {
    /// Gateways serve every bucket.
    case open
    /// One whole pass that began after the last `start`.
    case pass
    case finished(acceptsFailures: Bool)
    case cancelled

    enum Outcome: Equatable {
        case reached
        /// Some versions or buckets were not copied.
        case failures(String)
        /// It will not be reached unless the operator acts.
        case stopped(String)
    }

    /// - Parameter id: Of the migration that the command began with.
    /// - Returns: `nil` while it is worth waiting.
    func outcome(of status: MigrationStatus, id: String?) -> Outcome? {
        guard status.state != .none else { return .stopped("the cluster has no migration") }
        guard status.id == id else { return .stopped("another migration has replaced this one") }
        switch (self, status.state) {
        case (.cancelled, .cancelled), (.finished(acceptsFailures: true), .finished):
            return .reached
        case (.cancelled, .cancelling):
            return nil
        case (.cancelled, _):
            return .stopped("the migration is \(status.state.rawValue), not cancelled")
        case (_, .cancelling), (_, .cancelled):
            return .stopped("the migration was cancelled")
        case (_, .finished):
            return status.failures == 0
                ? .reached : .failures("the migration was finished with accepted failures")
        default:
            if let outcome = outcome(ofActive: status) { return outcome }
            return status.isPaused
                ? .stopped("the migration is paused: run `dstnode migrate resume`") : nil
        }
    }

    private func outcome(ofActive status: MigrationStatus) -> Outcome? {
        let pass = status.lastPass.flatMap { $0.isAfterRequest ? $0 : nil }
        let hasFailed = pass.map { $0.failures > 0 || status.failures > 0 } ?? false
        switch self {
        case .open where status.state != .starting:
            let closed = status.closedBuckets
            if closed.contains(where: { $0.problem != nil }) {
                return .failures("not every bucket could be opened; the migration continues")
            }
            return closed.isEmpty ? .reached : nil
        case .pass where pass != nil:
            return hasFailed
                ? .failures("not everything was copied; the migration continues") : .reached
        case .finished where status.state != .finishing:
            // A take-over finishes by itself.
            if status.isTakeover, !hasFailed { return nil }
            return hasFailed
                ? .failures("the migration is not finished, because not everything was copied")
                : .stopped("the migration was started again: repeat `dstnode migrate finish`")
        default:
            return nil
        }
    }
}

extension MigrationStatus {
    var closedBuckets: [Bucket] { (buckets ?? []).filter { !$0.isOpen } }
}
