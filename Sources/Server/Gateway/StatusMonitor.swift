import AdminServer
import AdminAPI
import ClusterView
import Core
import Synchronization
import Wire

/// Polls the report of `dstnode status` for metrics, so that a scrape waits for no coordinator.
package final class StatusMonitor: Sendable {
    private static let intervalSecondsMin = 5
    /// How long an unused gateway of a healthy cluster goes without a poll, which is its largest
    /// idle cost. A scrape counts as use, so that the next one gets a new report.
    private static let idleMilliseconds: UInt64 = 60_000

    private let gateway: Gateway
    private let pool: WirePool
    private let clocks: any Clocks
    private let last = Mutex<ClusterReport?>(nil)
    private let scrapeCount = Atomic<UInt64>(0)

    package init(_ gateway: Gateway, pool: WirePool, clocks: any Clocks) {
        self.gateway = gateway
        self.pool = pool
        self.clocks = clocks
    }

    /// `nil` until the first poll has ended.
    package var report: ClusterReport? {
        scrapeCount.wrappingAdd(1, ordering: .relaxed)
        return last.withLock { $0 }
    }

    /// Polls until cancelled.
    package func run() async {
        let follower = gateway.follower
        let targets = DeliveryMonitor(gateway.delivery, follower: follower, clocks: clocks)
        // A gateway that has only just started would report that it has no contact.
        _ = await follower.wait(atMost: .seconds(Self.intervalSecondsMin)) { $0.cluster != nil }
        while !Task.isCancelled {
            let polledAt = clocks.monotonic.milliseconds
            let before = activity
            var report = await StatusReport.collect(pool, follower)
            report.add(.backup, gateway.backupStatus?.problems ?? [])
            await targets.describe(in: &report)
            last.withLock { $0 = report }
            // All gateways together send each coordinator at most one request a second.
            let gateways = report.nodes.count { $0.role == "gateway" && $0.state == "up" }
            let pause = Duration.seconds(max(Self.intervalSecondsMin, gateways))
            repeat {
                guard (try? await clocks.sleep(for: pause)) != nil else { return }
            } while activity == before && mayKeep(report, polledAt: polledAt)
        }
    }

    private var activity: (revision: UInt64, requests: Int, scrapes: UInt64) {
        let scrapes = scrapeCount.load(ordering: .relaxed)
        return (gateway.follower.state.revision, gateway.traffic.current.requests, scrapes)
    }

    private func mayKeep(_ report: ClusterReport, polledAt: UInt64) -> Bool {
        let now = clocks.monotonic.milliseconds
        return gateway.isReady() && gateway.follower.state.areAllMembersUp
            && report.problems.isEmpty && report.nodes.allSatisfy(\.problems.isEmpty)
            && now < polledAt + Self.idleMilliseconds
    }
}
