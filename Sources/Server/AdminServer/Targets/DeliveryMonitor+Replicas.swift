import AdminAPI
import Core
import Delivery
import DeliveryJobs
import Messages
import Replication
import S3

/// The checks of replication destinations that an operator waits for.
extension DeliveryMonitor {
    /// Stops at the first destination that is not confirmed.
    func confirm(_ survey: DeliverySurvey) async -> DeliveryConfirmation {
        await withTaskGroup(of: DeliveryConfirmation.self) { group in
            defer { group.cancelAll() }
            for (index, consumer) in survey.consumers.filter({ !$0.progress.isClosed }).enumerated()
            {
                if index >= AdminLimits.confirmationsInFlightMax, let result = await group.next(),
                    result.state != .confirmed
                {
                    return result
                }
                do throws(S3Error) {
                    let handler = try handler(of: consumer, among: survey.targets)
                    group.addTask { await handler.confirm(consumer) }
                } catch {
                    return DeliveryConfirmation(.blocked, reason: error.message)
                }
            }
            for await result in group where result.state != .confirmed { return result }
            return DeliveryConfirmation(.confirmed)
        }
    }

    /// - Parameter survey: Of one bucket.
    func verify(_ request: ReplicaVerifyRequest, in survey: DeliverySurvey) async throws
        -> ReplicaVerifyPage
    {
        let consumer = survey.consumers.first {
            !$0.progress.isClosed && $0.spec.target == request.target
                && $0.spec.destination == request.destination
        }
        guard let consumer else {
            throw S3Error(.invalidRequest, "The bucket is not replicated to this destination.")
        }
        return try await handler(of: consumer, among: survey.targets).verify(consumer, request)
    }

    /// Has every replica checked, because the target may now be another store. Needs feature
    /// version 5.
    func recheck(target name: String) async throws {
        let consumers = try await survey().consumers.filter {
            $0.spec.target == name && $0.spec.kind == .replication
        }
        try await control(consumers, .recheck)
    }

    private func handler(of consumer: ProtoConsumer, among targets: [ProtoTargetState])
        throws(S3Error) -> ReplicationHandler
    {
        let name = consumer.spec.target
        guard let target = targets.first(where: { $0.target.name == name })?.target else {
            throw AdminTargets.unknown(name)
        }
        do {
            return try delivery.replication(to: target)
        } catch {
            throw S3Error(.invalidRequest, "The target \(name) cannot be used: \(error)")
        }
    }
}
