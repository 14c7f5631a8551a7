import Messages

/// What became of one change. Reasons are shown to operators, so they contain no secrets.
package enum DeliveryOutcome: Hashable, Sendable {
    /// The target has it, or there is nothing left to send.
    case delivered(remoteVersion: String = "")
    /// The target will not take this change, but may take others.
    case refused(String)
    /// It may or may not have arrived, and is sent again later.
    case failed(String)
}

/// Delivers changes to one target. It connects when it needs to, and again after a failure.
package protocol ChangeHandler: Sendable {
    /// Records in one call of ``deliver(_:of:timeline:)``.
    var batchMax: Int { get }
    /// Calls in flight.
    var concurrencyMax: Int { get }

    /// No two records in flight have the same consumer and key. Returns soon after a cancellation.
    ///
    /// - Returns: One outcome for each record.
    func deliver(
        _ records: [ProtoChangeRecord], of consumer: ProtoConsumer, timeline: UInt64
    ) async -> [DeliveryOutcome]

    /// - Returns: Why the target cannot be reached or refuses the credentials; `nil` if it works.
    func probe() async -> String?

    /// Looks whether the consumer's destination is still the one that got its changes, and has them
    /// sent again if it is not. Any gateway may call it, without the lease.
    ///
    /// - Returns: Why that cannot be checked now.
    func watch(_ consumer: ProtoConsumer) async -> String?

    func close() async
}

extension ChangeHandler {
    /// A receiver of events holds nothing that could be checked.
    package func watch(_ consumer: ProtoConsumer) async -> String? { nil }
}
