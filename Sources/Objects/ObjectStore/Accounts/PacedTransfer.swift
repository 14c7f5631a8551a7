import Core

/// A transfer of an account with a bandwidth limit. It holds memory for long, so it must fit into
/// the account's share before it takes any of the gateway's.
package struct PacedTransfer: Sendable {
    /// Applies to the operations of ``ObjectService`` that run while it is set.
    @TaskLocal package static var current: PacedTransfer?

    let share: MemoryShare
    /// The account's large transfers that may run at once.
    let streamsMax: Int
    /// How long it waits for its turn.
    let timeout: Duration
    /// Waits until a copy may move so many bytes.
    let pace: @Sendable (Int) async throws -> Void

    package init(
        share: MemoryShare, streamsMax: Int, timeout: Duration,
        pace: @escaping @Sendable (Int) async throws -> Void
    ) {
        precondition(streamsMax > 0)
        self.share = share
        self.streamsMax = streamsMax
        self.timeout = timeout
        self.pace = pace
    }
}

/// The part of a gateway's memory that one account's transfers may hold.
package struct MemoryShare: Sendable {
    private let budget: MemoryBudget
    private let clocks: any Clocks

    package init(bytes: Int, clocks: any Clocks) {
        budget = MemoryBudget(bytesMax: bytes, clocks: clocks)
        self.clocks = clocks
    }

    /// One large transfer always fits, and no more than `streamsMax` do.
    func reserve(
        _ bytes: Int, isLarge: Bool, streamsMax: Int, timeout: Duration
    ) async throws(ObjectStoreError) -> MemoryBudget.Reservation {
        let largeMax = budget.largeBytesMax
        let counted = isLarge ? min(largeMax, max(bytes, largeMax / streamsMax)) : bytes
        if let reservation = budget.reserveNow(counted, isLarge: isLarge) { return reservation }
        // No timer runs for this budget, so each waiter has its own.
        let reservation = await withTaskGroup(of: MemoryBudget.Reservation?.self) { group in
            group.addTask { try? await budget.reserveInTurn(counted, isLarge: isLarge) }
            group.addTask {
                try? await clocks.sleep(for: timeout)
                return nil
            }
            defer { group.cancelAll() }
            return await group.next() ?? nil
        }
        guard let reservation else { throw .slowDown(ObjectStoreError.shareInUse) }
        return reservation
    }
}
