import Core

/// A cloud's notice that it is about to terminate or interrupt this machine.
package struct LifecycleNotice: Sendable, Equatable {
    package enum Kind: String, Sendable, Equatable {
        /// The scaling group replaces or removes the machine, and waits for an acknowledgement.
        case groupTermination
        /// AWS Spot, Google preemption or Azure eviction: seconds are left, and the cloud does not
        /// wait.
        case interruption
        /// Google's graceful shutdown: the cloud waits until the machine powers itself off.
        case stopping
        /// Azure: a restart, a move or a freeze; the machine comes back.
        case maintenance
    }

    package var kind: Kind
    /// The cloud's own description of the event.
    package var detail: String
    /// The latest time of the event, if the cloud reports one.
    package var deadline: WallTime?
    /// Azure's event id, for the acknowledgement. Empty on other clouds.
    package var eventID: String

    package init(kind: Kind, detail: String, deadline: WallTime? = nil, eventID: String = "") {
        self.kind = kind
        self.detail = detail
        self.deadline = deadline
        self.eventID = eventID
    }

    /// Whether the machine and its disks are gone afterwards, so that a drain is worth it.
    package var isFinal: Bool { kind != .maintenance }
}

/// How a drain ended.
package enum LifecycleResult: Sendable, Equatable {
    /// All data of this machine is safe on other machines.
    case safe
    /// The cluster still depends on this machine.
    case unsafe
}

/// Polls for this machine's termination notice, and acknowledges it. Each cloud has one
/// implementation.
package protocol LifecycleWatch: Sendable {
    /// Polls once. The caller waits for ``pollInterval`` between polls.
    ///
    /// - Returns: The most urgent notice; `nil` if there is none.
    func poll() async throws(CloudError) -> LifecycleNotice?

    /// The interval between polls.
    var pollInterval: Duration { get }

    /// How often ``heartbeat(_:)`` is due while draining; `nil`: this cloud has none.
    var heartbeatPause: Duration? { get }

    /// Reports that the drain is still in progress, so that the cloud extends its deadline.
    func heartbeat(_ notice: LifecycleNotice) async throws(CloudError)

    /// Tells the cloud whether the machine is safe to terminate.
    func acknowledge(_ notice: LifecycleNotice, _ result: LifecycleResult) async throws(CloudError)
}
