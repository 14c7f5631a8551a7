import Messages

extension ProtoReplicationState {
    /// The value of `x-amz-replication-status`; `nil` for a version that no rule has selected.
    package var header: String? {
        let taken = destinations.filter(\.wasSelected)
        if taken.contains(where: { $0.status == .failed }) { return "FAILED" }
        if taken.contains(where: { $0.status != .completed }) { return "PENDING" }
        return isReplica ? "REPLICA" : taken.isEmpty ? nil : "COMPLETED"
    }
}
