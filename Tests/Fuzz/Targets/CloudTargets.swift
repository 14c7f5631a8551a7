import Core
import Foundation
import HTTPTransport

@testable import Cloud
@testable import Discovery

let cloudTargets = [
    FuzzTarget(
        name: "cloud-replies", runCount: 20_000, seeds: CloudSeeds.replies, run: feedReply)
]

private let host = "cloud.example.com"
private let now = WallTime(milliseconds: 1_700_000_000_000)

/// The readers of the clouds' replies: what each makes of a body, or why not. By the first byte.
private let readers: [@Sendable (OutboundResponse) throws -> Void] = [
    { _ = try AWSInstances.page($0, host) },
    { _ = AWSFault.error($0, service: host, permission: "p") },
    { _ = try AWSMetadata.identity($0, host) },
    { _ = try AWSMetadata.credentials($0, host) },
    { _ = try AWSSecrets.value($0, host) },
    { reply in
        _ = try? AWSLifecycle.notice(state: reply, host)
        _ = try AWSLifecycle.notice(spot: reply, host)
    },
    { reply in
        let interfaces = try? AzureMachines.page(of: AzureMachines.Interface.self, reply, host)
        let page = try AzureMachines.page(of: AzureMachines.Machine.self, reply, host)
        _ = AzureMachines.joined(page.value, interfaces?.value ?? [], cluster: "c")
        let endpoint = HTTPEndpoint(isSecure: true, host: "management.azure.com")
        let first = OutboundRequest("GET", endpoint, "/first")
        let next = try AzureMachines.next(page.nextLink, of: first)
        check(next == nil || next?.endpoint == endpoint, "a token goes elsewhere")
    },
    { _ = AzureFault.error($0, service: host, permission: "p") },
    { _ = try AzureMetadata.identity($0, host) },
    { _ = try AzureMetadata.bearer($0, host, now: now) },
    { _ = try AzureSecrets.value($0, host) },
    { reply in
        let events = try AzureLifecycle.events(reply, host)
        check(events.count <= CloudLimits.eventsMax, "\(events.count) events")
        guard let notice = AzureLifecycle.notice(events, name: "vm") else { return }
        _ = try AzureLifecycle.acknowledgement(
            HTTPEndpoint(isSecure: false, host: host), of: notice, among: events, name: "vm")
    },
    { _ = try GCPInstances.page($0, host) },
    { _ = GCPFault.error($0, service: host, permission: "p") },
    { _ = try GCPMetadata.token($0, host, now: now) },
    { _ = try GCPSecrets.value($0, host) },
    { reply in
        _ = GCPLifecycle.notice(stopState: reply)
        _ = GCPLifecycle.notice(preempted: reply)
        _ = reply.textLine()
        _ = reply.retryAfter
    },
    { _ = JSONReply.seconds(String(decoding: $0.body, as: UTF8.self)) },
]

private func feedReply(_ input: [UInt8]) {
    var script = Script(input)
    let reader = readers[Int(script.byte()) % readers.count]
    let statuses = [200, 400, 401, 403, 404, 429, 500, 503]
    let status = statuses[Int(script.byte()) % statuses.count]
    let headers = ["retry-after": script.line()]
    let reply = OutboundResponse(status: status, headers: headers, body: script.all())
    do {
        try reader(reply)
    } catch let error as CloudError {
        check(!"\(error)".isEmpty, "an error without words")
    } catch {
        preconditionFailure("an error of another kind: \(error)")
    }
}

private enum CloudSeeds {
    static func replies() -> [[UInt8]] {
        let bodies: [(UInt8, String)] = [
            (
                0,
                """
                <DescribeInstancesResponse><reservationSet><item><instancesSet><item><instanceId>i-1
                </instanceId><instanceState><name>running</name></instanceState><privateIpAddress>1
                </privateIpAddress><tagSet><item><key>dst-cluster</key><value>c</value></item>
                </tagSet></item></instancesSet></item></reservationSet><nextToken>t</nextToken>
                </DescribeInstancesResponse>
                """
            ),
            (1, "<Response><Errors><Error><Code>Throttling</Code></Error></Errors></Response>"),
            (1, #"{"__type":"a#AccessDeniedException","message":"m"}"#),
            (2, #"{"region":"eu-1","availabilityZone":"a","instanceId":"i","accountId":"1"}"#),
            (
                3,
                #"{"Code":"Success","AccessKeyId":"A","SecretAccessKey":"S","Token":"T","#
                    + #""Expiration":"2026-11-26T12:00:00Z"}"#
            ),
            (4, #"{"SecretString":"s"}"#),
            (5, #"{"action":"terminate","time":"2026-11-26T12:00:00Z"}"#), (5, "Terminated"),
            (
                6,
                #"{"value":[{"id":"i","name":"n","tags":{"dst-cluster":"c"},"zones":["1"],"#
                    + #""location":"l"}],"nextLink":"https://management.azure.com/x?y"}"#
            ),
            (7, #"{"error":{"code":"c","message":"m"}}"#),
            (
                8,
                #"{"compute":{"subscriptionId":"s","resourceGroupName":"g","name":"n","#
                    + #""location":"l"}}"#
            ),
            (9, #"{"access_token":"t","expires_on":"1700003600"}"#), (10, #"{"value":"s"}"#),
            (
                11,
                #"{"Events":[{"EventId":"e","EventType":"Terminate","Resources":["vm"],"#
                    + #""NotBefore":"Mon, 19 Sep 2016 18:29:47 GMT"}]}"#
            ),
            (
                12,
                #"{"items":{"zones/a":{"instances":[{"name":"n","status":"RUNNING","#
                    + #""labels":{"dst-cluster":"c"},"networkInterfaces":[{"networkIP":"1"}]}]}}}"#
            ),
            (13, #"{"error":{"message":"m","errors":[{"reason":"rateLimitExceeded"}]}}"#),
            (14, #"{"access_token":"t","expires_in":3600}"#),
            (15, #"{"payload":{"data":"AAAA","dataCrc32c":"1"}}"#), (16, "PENDING_STOP"),
            (17, "2026-11-26T12:00:00.5Z"),
        ]
        return bodies.map { [$0, 0] + Array("10\n\($1)".utf8) }
    }
}
