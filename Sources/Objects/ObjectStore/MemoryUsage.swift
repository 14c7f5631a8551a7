/// The state of a gateway's ``MemoryBudget``, for metrics.
package struct MemoryUsage: Equatable, Sendable {
    package let usedBytes: Int
    package let limitBytes: Int
    package let waitingRequests: Int
    /// Requests rejected since the start, not counting cancelled ones.
    package let refusals: UInt64
}

extension ObjectService {
    package var memoryUsage: MemoryUsage { budget.usage }
}
