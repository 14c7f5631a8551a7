import Core
import HTTPTransport

/// Polls Google's metadata server for a graceful shutdown or a preemption ("Graceful shutdown",
/// "Spot VMs", Compute Engine documentation).
///
/// It uses no long polls: one could wait on one of the two values while the other changes, and a
/// preemption leaves only 30 s.
package struct GCPLifecycle: LifecycleWatch {
    let client: GCPClient

    package var pollInterval: Duration { .seconds(5) }
    /// Google has no heartbeats. The machine ends the wait by powering off.
    package var heartbeatPause: Duration? { nil }

    package func poll() async throws(CloudError) -> LifecycleNotice? {
        let now = client.shell.round()
        let preempted = try await client.metadata(GCPMetadata.preemptedPath, now)
        if let notice = Self.notice(preempted: preempted) { return notice }
        return Self.notice(
            stopState: try await client.metadata(GCPMetadata.stopStatePath, now))
    }

    /// The status is 404 unless the machine is being stopped.
    static func notice(stopState reply: OutboundResponse) -> LifecycleNotice? {
        guard reply.isSuccess, let word = reply.textLine(max: 100), word.hasPrefix("PENDING_")
        else {
            return nil
        }
        return LifecycleNotice(kind: .stopping, detail: "the stop state is \(word)")
    }

    static func notice(preempted reply: OutboundResponse) -> LifecycleNotice? {
        guard reply.isSuccess, reply.textLine(max: 100) == "TRUE" else { return nil }
        return LifecycleNotice(kind: .interruption, detail: "the VM is preempted")
    }

    package func heartbeat(_ notice: LifecycleNotice) async throws(CloudError) {}

    /// Google takes no acknowledgement. Instead, a unit of the user data powers the machine off.
    package func acknowledge(
        _ notice: LifecycleNotice, _ result: LifecycleResult
    ) async throws(CloudError) {}
}
