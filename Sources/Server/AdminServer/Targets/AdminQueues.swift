import AdminAPI
import Core
import Delivery
import DeliveryJobs
import Logging
import Messages
import ObjectStore
import S3

/// Shows and controls the queues of notifications, or of bucket replication.
struct AdminQueues: AdminHandlers {
    let kind: DeliveryKind
    let context: AdminContext
    let monitor: DeliveryMonitor

    func register(in router: inout AdminRouter) {
        router.on(kind.routes.status) {
            var status = try await select($0).status
            if kind == .replication { status.confirmation = DeliveryConfirmation(.unchecked) }
            return status
        }
        router.on(kind.routes.failures) { try await failures(of: select($0).consumers) }
        router.on(kind.routes.retry) { call in
            try await control(call, "retry") { all in
                try await monitor.control(all.filter { $0.progress.refused > 0 }, .retry)
            }
        }
        router.on(kind.routes.clear) { call in
            try await control(call, "clear") { all in
                try await monitor.control(
                    all.filter { $0.progress.refused > 0 || $0.progress.gap > 0 }, .clear)
            }
        }
        guard kind == .replication else { return }
        router.on(adminAPI.replicas.resync) { call in
            try await control(call, "resync") { all in
                let active = all.filter { !$0.progress.isClosed }
                guard try call.request.resource ?? call.query()["target"] != nil, !active.isEmpty
                else {
                    throw S3Error(.invalidRequest, "Name a replicated bucket, or a target in use.")
                }
                try await monitor.control(active, .resync)
            }
        }
        router.on(adminAPI.replicas.confirm) {
            let confirmation = try await monitor.confirm(select($0))
            var status = try await select($0).status
            status.confirmation = confirmation
            return status
        }
        router.on(adminAPI.replicas.verify) {
            guard $0.request.head.query.isEmpty else { throw $0.request.noSuchRoute }
            let survey = try await select(bucket: $0.name, target: nil)
            return try await monitor.verify($0.body(), in: survey)
        }
    }

    /// - Returns: The status before the action, which shows what the request has acted on.
    private func control(
        _ call: AdminCall<NoBody, DeliveryStatus>, _ action: String,
        _ perform: ([ProtoConsumer]) async throws -> Void
    ) async throws -> DeliveryStatus {
        let survey = try await select(call)
        let target = try call.query()["target"]
        try await perform(survey.consumers)
        context.logger.notice(
            "delivery request accepted",
            metadata: [
                "request": "\(kind.rawValue) \(action)",
                "bucket": "\(call.request.resource ?? "*")", "target": "\(target ?? "*")",
            ])
        return survey.status
    }

    private func select(_ call: AdminCall<NoBody, some Any>) async throws -> DeliverySurvey {
        let (query, target) = (call.request.head.query, try call.query()["target"])
        // A misspelt selection would select everything.
        guard call.bytes.isEmpty, query.isEmpty || target != nil && !query.contains("&") else {
            throw S3Error(.invalidRequest, "This request takes no body, and only ?target=NAME.")
        }
        return try await select(bucket: call.request.resource, target: target)
    }

    private func select(bucket: String?, target: String?) async throws -> DeliverySurvey {
        // By name and not by id, since a deleted bucket can still have a queue.
        var survey = try await monitor.survey()
        survey.consumers.removeAll { $0.deliveryKind != kind }
        survey.targets.removeAll { $0.target.deliveryKind != kind }
        if let target {
            survey.consumers.removeAll { $0.spec.target != target }
            survey.targets.removeAll { $0.target.name != target }
            if survey.targets.isEmpty, survey.consumers.isEmpty {
                throw AdminTargets.unknown(target, as: "\(kind.rawValue) target")
            }
        }
        if let bucket {
            survey.consumers.removeAll { $0.spec.bucketName != bucket }
            let used = Set(survey.consumers.map(\.spec.target))
            survey.targets.removeAll { !used.contains($0.target.name) }
            if used.isEmpty { _ = try await context.objects.bucket(bucket) }
        }
        return survey
    }

    private func failures(of consumers: [ProtoConsumer]) async throws -> DeliveryFailureList {
        var list = DeliveryFailureList()
        for consumer in consumers.sorted(by: { $0.spec.bucketName < $1.spec.bucketName }) {
            let limit = AdminLimits.deliveryFailuresMax - list.failures.count
            var page = ProtoChangePage.with { $0.isTruncated = consumer.progress.failed > 0 }
            var count = 0
            while page.isTruncated, count < limit {
                page = try await monitor.delivery.log.read(
                    consumer.address, after: page.records.last?.sequence ?? 0, limit: limit - count,
                    failed: true)
                list.failures += page.records.map { Self.failure($0, of: consumer.spec) }
                count += page.records.count
                if page.records.isEmpty { break }
            }
            let left = page.isTruncated ? Int(consumer.progress.failed) - count : 0
            list.unlisted += consumer.progress.failedUnlisted + UInt64(clamping: left)
        }
        return list
    }

    private static func failure(_ record: ProtoChangeRecord, of spec: ProtoConsumerSpec)
        -> DeliveryFailureList.Failure
    {
        var failure = DeliveryFailureList.Failure(
            bucket: spec.bucketName, target: spec.target,
            key: String(decoding: record.key, as: UTF8.self), reason: record.failure)
        failure.destination = spec.destination.isEmpty ? nil : spec.destination
        failure.versionId = record.isVersioned ? VersionID(bytes: record.version)?.description : nil
        failure.change = "\(record.kind)"
        failure.changedMilliseconds = record.timeMs
        return failure
    }
}
