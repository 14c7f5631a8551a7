import Core
import Foundation
import Messages
import Testing

@testable import Delivery

@Suite struct LeaseTests {
    private let me = NodeID(high: 1, low: 1)
    private let other = NodeID(high: 2, low: 2)

    @Test("a lease is taken when there is work and it is free or has expired")
    func claims() {
        func second(
            owner: NodeID? = nil, renewsUntil: UInt64 = 0, hasWork: Bool = true,
            isPreferred: Bool = true, hasStalled: Bool = false
        ) -> UInt64? {
            var claim = LeaseClaim(gateway: me, hasStalled: hasStalled)
            var lease = ProtoTargetLease.with { $0.owner = Data(owner?.bytes ?? []) }
            return (0..<60).first {
                lease.renewals = min($0, renewsUntil)
                return claim.isDue(
                    lease, hasWork: hasWork, isPreferred: isPreferred, at: $0 * 1_000)
            }
        }
        #expect(second() == 0 && second(owner: me) == 0)
        #expect(second(hasWork: false) == nil)
        #expect(second(isPreferred: false) == 2 && second(hasStalled: true) == 6)
        #expect(second(owner: other, renewsUntil: 20) == 27)
    }

    @Test("targets are spread over the gateways, in whatever order those are listed")
    func spread() {
        let owners = keys(64).map { LeaseClaim.preferred(for: $0, among: [me, other]) }
        #expect((20...44).contains(owners.count { $0 == me }))
        #expect(owners == keys(64).map { LeaseClaim.preferred(for: $0, among: [other, me]) })
    }

    @Test("a gateway releases its lease when idle, no longer preferred, or failing")
    func releases() {
        let rig = SchedulerRig()
        func end(preferred first: NodeID, then later: NodeID, mayYield: Bool = false) -> String? {
            var tenure = LeaseTenure(gateway: me, preferred: first, health: .init(), at: 0)
            for now in stride(from: UInt64(0), to: 200_000, by: 1_000) {
                tenure.updateHealth(rig.scheduler, at: now, wall: WallTime(milliseconds: 0))
                let end = tenure.end(rig.scheduler, preferred: later, mayYield: mayYield, at: now)
                if let end { return "\(end) \(now / 1_000)" }
            }
            return nil
        }
        #expect(end(preferred: me, then: me) == "idle 12")
        rig.respond = { _, _ in .failed("down") }
        rig.add(["k"])
        rig.run(100)
        #expect(end(preferred: me, then: other) == "handedOver 30")
        #expect(end(preferred: other, then: other) == nil)
        #expect(end(preferred: me, then: me, mayYield: true) == "stalled 120")
    }

    @Test("a new lease owner keeps the time of a failure until a delivery succeeds")
    func health() {
        let rig = SchedulerRig()
        let inherited = ProtoTargetHealth.with { ($0.failure, $0.failingSinceMs) = ("old", 7) }
        var tenure = LeaseTenure(gateway: me, preferred: me, health: inherited, at: 0)
        rig.add(["k"])
        let reports = [nil, .failed("new"), DeliveryOutcome.delivered()].map { outcome in
            rig.respond = { _, _ in outcome }
            rig.run(5_000)
            tenure.updateHealth(rig.scheduler, at: rig.now, wall: WallTime(milliseconds: 99_000))
            return "\(tenure.health.failingSinceMs) \(tenure.health.failure)"
        }
        #expect(reports == ["7 old", "7 bucket b1: new", "0 "])
    }
}
