import Core

/// Marks a transfer of an account that has a bandwidth limit. A throttled transfer holds its memory
/// for a long time, so it must fit into the account's ``MemoryShare`` before it reserves any of the
/// gateway's memory.
package struct PacedTransfer: Sendable {
    let share: MemoryShare
    /// The most large transfers of the account that may run at once.
    let streamsMax: Int
    /// How long the transfer waits for space in the share.
    let timeout: Duration
    /// Waits until the bandwidth limit allows a server-side copy to move this many bytes.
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

    /// Reserves from the share. A large transfer's size is clamped so that one always fits, and no
    /// more than `streamsMax` do.
    func reserve(
        _ bytes: Int, isLarge: Bool, streamsMax: Int, timeout: Duration, client: QueueClient
    ) async throws(ObjectStoreError) -> MemoryBudget.Reservation {
        let largeMax = budget.largeBytesMax
        let counted = isLarge ? min(largeMax, max(bytes, largeMax / streamsMax)) : bytes
        if let reservation = budget.reserveNow(counted, isLarge: isLarge) { return reservation }
        // Nothing calls `tick` on this budget, so each waiter runs its own timeout.
        let reservation = await withTaskGroup(of: MemoryBudget.Reservation?.self) { group in
            group.addTask {
                try? await budget.reserveQueued(counted, isLarge: isLarge, for: client)
            }
            group.addTask {
                try? await clocks.sleep(for: timeout)
                return nil
            }
            defer { group.cancelAll() }
            return await group.next() ?? nil
        }
        guard let reservation else { throw .slowDown(.shareInUse) }
        return reservation
    }
}
