import ClusterView
import Core
import Logging
import Messages
import Testing

@testable import Coordinator

@Suite(.timeLimit(.minutes(1))) struct MirrorControllerTests {
    private let consensus = FakeConsensus()
    private let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }

    /// - Parameter revision: The revision of the state received from the system range's leader.
    private func mirror(leaderRevision revision: UInt64) -> SystemMirror {
        var reported = ClusterState()
        _ = reported.apply(ProtoChanges.with { $0.revision = revision })
        return SystemMirror(
            consensus: consensus, addresses: AddressBook(), clocks: SystemClocks(),
            leaderState: { [reported] in reported })
    }

    private func controller(of mirror: SystemMirror) -> MirrorController {
        let changed = ChangeSignal()
        return MirrorController(
            mirror: mirror,
            nodes: NodeController(
                consensus: consensus, mirror: mirror, changed: changed, clocks: SystemClocks(),
                logger: logger),
            changed: changed, leadership: LeadershipRelay(), clocks: SystemClocks(),
            logger: logger)
    }

    @Test func `a failed read is retried even if nothing more is applied`()
        async throws
    {
        consensus.content.withLock {
            $0.changes.revision = 7
            $0.failureCount = 2
        }
        let mirror = mirror(leaderRevision: 0)
        let mirrorController = controller(of: mirror)
        let running = Task { try await mirrorController.run() }
        while mirror.state.revision < 7 { try await Task.sleep(for: .milliseconds(1)) }
        running.cancel()
        _ = await running.result
    }

    @Test func `the mirror uses the leader's state if it is newer than the local replica`()
        async throws
    {
        consensus.content.withLock { $0.changes.revision = 7 }
        for (reported, newest) in [(3, 7), (9, 9)] as [(UInt64, UInt64)] {
            let mirror = mirror(leaderRevision: reported)
            try await mirror.refresh()
            #expect(mirror.state.revision == newest)
        }
    }
}
