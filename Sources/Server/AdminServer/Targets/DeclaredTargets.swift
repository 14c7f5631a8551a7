import AdminAPI
import ClusterView
import Core
import Delivery
import DeliveryJobs
import EventSinks
import Logging
import Messages
import S3
import Synchronization

/// Creates and updates the targets that a MinIO service's settings declare, once after each start.
/// It does not connect to them: events wait for a broker that starts later.
package final class DeclaredTargets: Sendable {
    private static let pollDelays = Backoff(
        from: .milliseconds(5), to: .milliseconds(250), factor: 1.03)
    private static let retryDelays = Backoff(from: .milliseconds(50), to: .seconds(5))

    private let changes: [String: TargetChange?]
    private let isPending: Atomic<Bool>

    /// - Parameter changes: By name; `nil` for a target that is switched off.
    package init(_ changes: [String: TargetChange?]) {
        self.changes = changes
        isPending = Atomic(!changes.isEmpty)
    }

    /// Clients select a target's events as soon as the gateway is ready.
    package var unreadiness: String? {
        isPending.load(ordering: .acquiring) ? "MinIO's event targets are being created" : nil
    }

    /// Retries until it is complete or cancelled.
    package func run(
        _ provisioner: Provisioner, _ delivery: DeliveryService, once hasJoined: () -> Bool
    ) async throws {
        guard !changes.isEmpty else { return }
        let context = provisioner.context
        var backoff = Self.pollDelays
        while !hasJoined() { try await context.clocks.sleep(for: backoff.next()) }
        backoff = Self.retryDelays
        var lastReason = ""
        while true {
            do {
                for (name, change) in changes.sorted(by: { $0.key < $1.key }) {
                    try await apply(change, to: name, context, delivery)
                }
                return isPending.store(false, ordering: .releasing)
            } catch {
                try Task.checkCancellation()
                let reason = Provisioner.s3Error(error).message
                if exchange(&lastReason, with: reason) != reason {
                    context.logger.warning(
                        "cannot create MinIO's event targets yet", metadata: ["reason": "\(reason)"]
                    )
                }
            }
            try await context.clocks.sleep(for: backoff.next())
        }
    }

    private func apply(
        _ change: TargetChange?, to name: String, _ context: AdminContext,
        _ delivery: DeliveryService
    ) async throws {
        let states = try await delivery.targets.states()
        let stored = states.first { $0.target.name == name }?.target
        guard let change else {
            guard stored?.isPaused == false else { return }
            return context.logger.warning(
                "a target that MinIO's settings switch off still gets events: pause or remove it",
                metadata: ["target": "\(name)"])
        }
        let definition: TargetDefinition?
        do {
            guard stored != nil || states.count < ChangeLogLimits.targetsMax else {
                throw InvalidTarget("the cluster has \(ChangeLogLimits.targetsMax) targets")
            }
            let new = ProtoTarget.with {
                ($0.name, $0.createdMs) = (name, context.clocks.wall.milliseconds)
            }
            definition = try await Self.definition(of: stored ?? new, change, delivery)
        } catch {
            let reason = (error as? S3Error)?.message ?? "\(error)"
            return context.logger.error(
                "an event target of MinIO's settings is invalid and gets no events",
                metadata: ["target": "\(name.printable)", "reason": "\(reason)"])
        }
        guard let definition else { return }
        guard let revision = try await delivery.targets.put(delivery.targets.encrypt(definition))
        else { throw S3Error(.operationAborted, "Another gateway has just changed \(name).") }
        context.logger.notice(
            "target changed", metadata: ["target": "\(name)", "request": "MINIO_NOTIFY_"])
        try await context.follower.waitForGateways(toApply: revision)
    }

    /// The declaration replaces the URL, options and secrets. Limits and the signing secret stay.
    ///
    /// - Returns: `nil` if the target is as declared.
    private static func definition(
        of target: ProtoTarget, _ change: TargetChange, _ delivery: DeliveryService
    ) async throws -> TargetDefinition? {
        // Secrets that cannot be decrypted are replaced.
        let secrets = (try? delivery.targets.decrypt(target))?.secrets ?? [:]
        var base = target
        base.options.removeAll { !["timeout", "concurrency"].contains($0.name) }
        let kept = secrets.filter { $0.key == WebhookSignature.secretName }
        let edit = try TargetEdit(change, to: TargetDefinition(base, secrets: kept)) {
            WebhookSignature.newSecret()
        }
        if edit.record == target, edit.secrets == secrets { return nil }
        try await delivery.handler(for: edit.definition).close()
        let size = try delivery.targets.encrypt(edit.definition).serializedData().count
        guard size <= AdminLimits.targetBytesMax else {
            throw InvalidTarget("its certificates exceed \(AdminLimits.targetBytesMax) bytes")
        }
        return edit.definition
    }
}
