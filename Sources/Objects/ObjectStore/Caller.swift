import Messages

/// The party on whose behalf an ``ObjectService`` runs operations. The default value stands for
/// the gateway's own background work.
package struct Caller: Sendable {
    /// Decides the caller's turn when it must wait for memory.
    package var client: QueueClient
    /// Set if the caller's account has a bandwidth limit.
    package var transfer: PacedTransfer?
    /// Added to each command for a data range, whose change log records it for event notifications.
    package var requester: ProtoRequester?
    /// Set by an admin job, such as salvage, whose writes ignore account quotas.
    var ignoresAccountQuota: Bool = false

    package init(client: QueueClient = .background, transfer: PacedTransfer? = nil) {
        self.client = client
        self.transfer = transfer
    }
}
