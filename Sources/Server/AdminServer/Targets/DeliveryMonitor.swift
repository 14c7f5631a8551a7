import AdminAPI
import ClusterView
import Core
import Delivery
import DeliveryJobs
import Messages
import NIOCore
import ObjectStore

/// Reads the state of targets and their queues from the catalogue.
package struct DeliveryMonitor: Sendable {
    let delivery: DeliveryService
    private let follower: ClusterFollower
    private let clocks: any Clocks

    package init(_ delivery: DeliveryService, follower: ClusterFollower, clocks: any Clocks) {
        self.delivery = delivery
        self.follower = follower
        self.clocks = clocks
    }

    /// Sends no request in a cluster that has never had a target.
    package func describe(in report: inout ClusterReport) async {
        // The report names an outage already, and must not wait for its end.
        guard follower.isFresh, follower.state.targetsRevision != 0, report.upgrade != nil,
            report.ranges.allSatisfy({ $0.leader != nil })
        else { return }
        do {
            let survey = try await survey(within: AdminLimits.statusDeadline)
            let status = survey.status
            let notes = survey.reviewNotes
            if !notes.isEmpty { report.notes = (report.notes ?? []) + notes }
            report.targets = status.targets.isEmpty ? nil : status.targets
            report.add(.target, status.problems)
        } catch {
            report.add(
                .target,
                "the state of the targets is unknown (\(error)): check the coordinators")
        }
    }

    func survey(within timeout: TimeAmount? = nil) async throws
        -> DeliverySurvey
    {
        var log = delivery.log
        if let timeout { log.timeoutMilliseconds = UInt64(timeout.nanoseconds / 1_000_000) }
        let consumers = try await log.allConsumers()
        return DeliverySurvey(
            targets: try await delivery.targets.states(),
            consumers: consumers.filter { $0.spec.kind != .watch },
            gatewayNames: follower.state.nodes.mapValues(\.name), now: clocks.wall)
    }

    /// Skips a consumer that has gone since it was listed.
    func control(_ consumers: [ProtoConsumer], _ action: ProtoControlConsumer.Action) async throws {
        for consumer in consumers {
            do {
                try await delivery.log.control(consumer.address, action)
            } catch {
                guard error == .noSuchBucket else { throw error }
            }
        }
    }
}
