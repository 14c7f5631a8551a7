import Core
import HTTPTransport
import Testing

@testable import Cloud

@Suite struct LifecycleTests {
    private let endpoint = HTTPEndpoint(isSecure: false, host: "169.254.169.254")

    @Test(arguments: [
        (404, "", false), (200, "InService", false), (200, "Terminated", true),
        (200, "Warmed:Stopped", false), (200, "Terminated\n", true),
    ]) func `the Auto Scaling target state signals a termination`(
        status: Int, text: String, isEnd: Bool
    ) throws {
        let notice = try AWSLifecycle.notice(state: .text(text, status: status), "h")
        #expect((notice?.kind == .groupTermination) == isEnd)
    }

    @Test(arguments: [
        (30, 2970, 7.5), (840, 83_160, 210), (1800, 171_000, 240), (7200, 165_600, 240),
    ])
    func `a drain ends before the hook's limit of 100 timeouts or 48 hours`(
        timeout: Int, limit: Int, heartbeat: Double
    ) async throws {
        let fixture = CloudFixture { request, _ in
            if request.target.hasSuffix("instance-action") {
                return .success(.text("", status: 404))
            }
            return .success(.text(request.method == "PUT" ? "session-token" : "Terminated"))
        }
        let watch = AWSLifecycle(
            client: AWSClient(shell: fixture.shell), hookTimeout: .seconds(timeout))
        let deadline = try #require(try await watch.poll()?.deadline)
        #expect(deadline.milliseconds - fixture.clocks.wall.milliseconds == limit * 1000)
        #expect(watch.heartbeatPause == .seconds(heartbeat))
    }

    @Test(arguments: [
        ("Pending", LaunchState.pending), ("Pending:Wait", .waiting),
        ("InService", .over("InService")), ("Terminating:Wait", .over("Terminating:Wait")),
    ])
    func `only a launch hook counts as waiting`(name: String, state: LaunchState) {
        #expect(AWSLaunchHook.state(of: name) == state)
    }

    @Test func `a Spot notice carries the interruption deadline`() throws {
        #expect(try AWSLifecycle.notice(spot: .text("", status: 404), "h") == nil)
        let notice = try AWSLifecycle.notice(
            spot: .text(#"{"action":"terminate","time":"2023-11-14T22:13:20Z"}"#), "h")
        #expect(
            notice
                == LifecycleNotice(
                    kind: .interruption, detail: "Spot: terminate",
                    deadline: WallTime(milliseconds: 1_700_000_000_000)))
    }

    @Test(arguments: [(LifecycleResult.safe, "CONTINUE"), (.unsafe, "ABANDON")])
    func `a lifecycle hook is completed with the given result`(
        result: LifecycleResult, word: String
    ) {
        let hook = AWSAutoScaling.Hook(name: "h", group: "g 1", instanceID: "i-1")
        let request = AWSAutoScaling.complete(endpoint, hook, result)
        #expect(
            String(decoding: request.body, as: UTF8.self)
                == "Action=CompleteLifecycleAction&Version=2011-01-01&LifecycleHookName=h"
                + "&AutoScalingGroupName=g%201&InstanceId=i-1&LifecycleActionResult=\(word)")
    }

    @Test func `GCP signals a stop and a preemption in two metadata values`() {
        #expect(GCPLifecycle.notice(stopState: .text("", status: 404)) == nil)
        #expect(GCPLifecycle.notice(stopState: .text("PENDING_STOP"))?.kind == .stopping)
        #expect(GCPLifecycle.notice(preempted: .text("FALSE")) == nil)
        #expect(GCPLifecycle.notice(preempted: .text("TRUE"))?.kind == .interruption)
    }

    private func event(
        _ id: String, _ type: String, _ resources: [String], status: String = "Scheduled"
    ) -> AzureLifecycle.Event {
        AzureLifecycle.Event(
            id: id, type: type, status: status, resources: resources,
            notBefore: "Tue, 14 Nov 2023 22:13:20 GMT")
    }

    @Test func `an Azure event applies only to the machines that it lists`() {
        let events = [
            event("1", "Terminate", ["vm-2"]), event("2", "Reboot", ["VM-1"]),
            event("3", "Terminate", ["vm-1", "vm-2"]),
        ]
        let notice = AzureLifecycle.notice(events, name: "vm-1")
        #expect(notice?.eventID == "3" && notice?.kind == .groupTermination)
        #expect(notice?.deadline == WallTime(milliseconds: 1_700_000_000_000))
        #expect(AzureLifecycle.notice([events[0]], name: "vm-1") == nil)
        #expect(AzureLifecycle.notice([events[1]], name: "vm-1")?.isFinal == false)
    }

    @Test func `only an event of this machine alone is acknowledged`() throws {
        let events = [
            event("1", "Terminate", ["vm-1"]), event("2", "Terminate", ["vm-1", "vm-2"]),
            event("3", "Terminate", ["vm-2"]), event("4", "Terminate", []),
            event("5", "Terminate", ["vm-1"], status: "Started"),
        ]
        for candidate in events {
            let notice = LifecycleNotice(
                kind: .groupTermination, detail: "", eventID: candidate.id)
            let request = try AzureLifecycle.acknowledgement(
                endpoint, of: notice, among: events, name: "vm-1")
            #expect((request != nil) == (candidate.id == "1"), "\(candidate)")
            if let request {
                #expect(
                    String(decoding: request.body, as: UTF8.self)
                        == #"{"StartRequests":[{"EventId":"1"}]}"#)
            }
        }
    }
}

extension OutboundResponse {
    fileprivate static func text(_ text: String, _ headers: [String: String]) -> OutboundResponse {
        .text(text, status: 200, headers)
    }
}
