import ClusterView
import Core
import Messages
import Testing

@testable import Coordinator

struct DiskClaimTests {
    private func id(_ number: UInt64) -> NodeID { NodeID(high: 0, low: number) }

    private func disk(_ number: UInt64, _ path: String, address: String = "a:1") -> ProtoNode {
        .with {
            ($0.id, $0.role, $0.membership) = (id(number).data, .storage, .member)
            ($0.machine, $0.disk, $0.address) = ("s1", path, address)
        }
    }

    /// The machine has a stopped disk at /d1 and a running one at /d2.
    private func claim(_ node: ProtoNode) throws -> DiskClaim {
        var state = ClusterState()
        let isApplied = state.apply(
            ProtoChanges.with { $0.nodes = [disk(1, "/d1"), disk(2, "/d2")] })
        #expect(isApplied)
        var liveness = Liveness()
        liveness.recordHeartbeat(id(1), Liveness.Report(), isLeaving: true, now: 0)
        liveness.recordHeartbeat(id(2), Liveness.Report(), isLeaving: false, now: 0)
        return DiskClaim(of: try #require(ClusterState.Node(node)), in: state, liveness.entries)
    }

    @Test func `only a new disk replaces the one that is down at its path`() throws {
        #expect(try claim(disk(3, "/d1")) == .granted(replacing: [id(1)]))
        #expect(try claim(disk(3, "/d2")) == .undecided)
        #expect(try claim(disk(3, "/d3")) == .granted(replacing: []))
        #expect(try claim(disk(2, "/d1")) == .granted(replacing: []))
    }

    @Test func `a machine may change its address but not share its name`() throws {
        #expect(try claim(disk(1, "/d1", address: "b:1")) == .granted(replacing: []))
        #expect("\(try claim(disk(3, "/d3", address: "b:1")))".contains("another live machine"))
    }
}
