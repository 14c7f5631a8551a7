import AdminAPI
import Core
import Delivery
import DeliveryJobs
import HTTPServer
import Logging
import Messages
import ObjectStore
import S3

/// Shows and controls the queues of notifications, or of bucket replication.
struct AdminQueues: AdminRoute {
    let kind: DeliveryKind
    let context: AdminContext
    let monitor: DeliveryMonitor

    func reply(to exchange: Exchange, body: [UInt8]) async throws -> Reply? {
        let (head, collection) = (exchange.head, AdminPaths.queues(of: kind))
        guard let item = AdminUsers.item(of: collection, in: head.path) else { return nil }
        let bucket = item.action.isEmpty ? nil : item.name
        // Not decoded, so that the audit log names the action that runs.
        let word = bucket == nil ? String(head.path.dropFirst(collection.count + 1)) : item.action
        guard let action = DeliveryAction(rawValue: word), action.method == head.method,
            !action.isForReplicationOnly || kind == .replication
        else { return nil }
        if action == .verify {
            guard let bucket, head.query.isEmpty else { return nil }
            let survey = try await select(bucket: bucket, target: nil)
            return try AdminApplication.json(try await monitor.verify(body, in: survey))
        }
        let target = try S3Query(head.query)["target"]
        // A misspelt selection would select everything.
        guard body.isEmpty, head.query.isEmpty || target != nil && !head.query.contains("&") else {
            throw S3Error(.invalidRequest, "This request takes no body, and only ?target=NAME.")
        }
        let survey = try await select(bucket: bucket, target: target)
        let all = survey.consumers
        switch action {
        case .status:
            var status = survey.status
            if kind == .replication { status.confirmation = DeliveryConfirmation(.unchecked) }
            return try AdminApplication.json(status)
        case .confirm:
            let confirmation = await monitor.confirm(survey)
            var status = try await select(bucket: bucket, target: target).status
            status.confirmation = confirmation
            return try AdminApplication.json(status)
        case .verify: return nil
        case .failures: return try AdminApplication.json(try await failures(of: all))
        case .retry: try await monitor.control(all.filter { $0.progress.refused > 0 }, .retry)
        case .clear:
            try await monitor.control(
                all.filter { $0.progress.refused > 0 || $0.progress.gap > 0 }, .clear)
        case .resync:
            let open = all.filter { !$0.progress.isClosed }
            guard bucket != nil || target != nil, !open.isEmpty else {
                throw S3Error(.invalidRequest, "Name a replicated bucket, or a target in use.")
            }
            try await monitor.control(open, .resync)
        }
        context.logger.notice(
            "delivery request accepted",
            metadata: [
                "request": "\(kind.rawValue) \(action.rawValue)", "bucket": "\(bucket ?? "*")",
                "target": "\(target ?? "*")",
            ])
        // As it was before, which says what the request has acted on.
        return try AdminApplication.json(survey.status)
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
