import Core
import Foundation
import HTTPTransport
import S3Base

/// Polls Azure's scheduled events ("Scheduled Events for Linux VMs", Azure documentation). Every VM
/// of a placement group sees the events of all, and may acknowledge them. This type acknowledges
/// only events that affect this VM alone.
package final class AzureLifecycle: LifecycleWatch {
    private let client: AzureClient

    package init(client: AzureClient) { self.client = client }

    package var pollInterval: Duration { .seconds(5) }
    /// Azure has no heartbeats: an event cannot be postponed.
    package var heartbeatPause: Duration? { nil }

    struct Event: Decodable, Equatable {
        let id: String
        let type: String
        let status: String?
        let resources: [String]
        /// `Mon, 19 Sep 2016 18:29:47 GMT`; empty once it has begun.
        let notBefore: String?

        enum CodingKeys: String, CodingKey {
            case id = "EventId"
            case type = "EventType"
            case status = "EventStatus"
            case resources = "Resources"
            case notBefore = "NotBefore"
        }
    }

    private struct Document: Decodable {
        let events: [Event]

        enum CodingKeys: String, CodingKey { case events = "Events" }
    }

    static func events(_ reply: OutboundResponse, _ host: String) throws(CloudError) -> [Event] {
        Array(
            try JSONReply.decode(Document.self, reply, from: host).events
                .prefix(CloudLimits.eventsMax))
    }

    /// The most urgent event that affects this machine: a termination comes before a restart.
    ///
    /// - Parameter name: This VM's name, as the metadata service reports it.
    static func notice(_ events: [Event], name: String) -> LifecycleNotice? {
        let own = events.filter { $0.resources.contains { isSame($0, name) } }
        let notices = own.compactMap(notice)
        return notices.first { $0.isFinal } ?? notices.first
    }

    private static func notice(_ event: Event) -> LifecycleNotice? {
        let kind: LifecycleNotice.Kind
        switch event.type {
        case "Terminate": kind = .groupTermination
        case "Preempt": kind = .interruption
        case "Reboot", "Redeploy", "Freeze": kind = .maintenance
        default: return nil
        }
        return LifecycleNotice(
            kind: kind, detail: "scheduled event \(event.type)",
            deadline: event.notBefore.flatMap(HTTPDate.parse),
            eventID: event.id)
    }

    private static func isSame(_ left: String, _ right: String) -> Bool {
        left.lowercased() == right.lowercased()
    }

    /// The request that lets the event of `notice` begin; `nil` unless this VM is the event's only
    /// resource.
    static func acknowledgement(
        _ endpoint: HTTPEndpoint, of notice: LifecycleNotice, among events: [Event], name: String
    ) throws(CloudError) -> OutboundRequest? {
        guard let event = events.first(where: { $0.id == notice.eventID }),
            event.resources.count == 1, isSame(event.resources[0], name),
            event.status != "Started"
        else { return nil }
        let body: Data
        do {
            body = try JSONEncoder().encode(["StartRequests": [["EventId": event.id]]])
        } catch {
            throw .malformed(endpoint.authority, what: "an invalid event ID")
        }
        return OutboundRequest(
            "POST", endpoint, "/metadata/" + AzureMetadata.eventsTarget,
            headers: [("metadata", "true"), ("content-type", "application/json")],
            body: Array(body))
    }

    package func poll() async throws(CloudError) -> LifecycleNotice? {
        let deadline = client.shell.round()
        let name = try await client.identity(deadline).instanceName
        return Self.notice(try await events(deadline), name: name)
    }

    private func events(_ deadline: CloudDeadline) async throws(CloudError) -> [Event] {
        try Self.events(
            try await client.metadata(AzureMetadata.eventsTarget, deadline), client.metadataHost)
    }

    package func heartbeat(_ notice: LifecycleNotice) async throws(CloudError) {}

    /// Acknowledges the event only if the result is safe, which lets it begin early. Otherwise
    /// nothing is sent, and the event begins at its scheduled time.
    package func acknowledge(
        _ notice: LifecycleNotice, _ result: LifecycleResult
    ) async throws(CloudError) {
        guard result == .safe else { return }
        let deadline = client.shell.round()
        let name = try await client.identity(deadline).instanceName
        let request = try Self.acknowledgement(
            client.shell.endpoints.azureMetadata, of: notice, among: try await events(deadline),
            name: name)
        guard let request else { return }
        let reply = try await client.shell.metadata(request, deadline)
        guard reply.isSuccess else { throw AzureFault.metadata(reply, client.metadataHost) }
    }
}
