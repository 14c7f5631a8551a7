/// The state of a gateway's ``MemoryBudget``, for metrics.
package struct MemoryUsage: Equatable, Sendable {
    package let usedBytes: Int
    package let limitBytes: Int
    package let waitingRequests: Int
    /// Since the start, without requests whose client has left.
    package let refusals: UInt64
}

extension ObjectService {
    package var memoryUsage: MemoryUsage { budget.usage }
}
