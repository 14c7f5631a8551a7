import Access
import Core
import Messages
import Migration
import Notifications
import ObjectStore
import S3

extension MigrationJob {
    /// Gives a bucket of a take-over MinIO's notification rules before it is first served. Later
    /// they belong to its clients.
    ///
    /// - Parameter record: Its omission of all rules is replaced by those that are left out.
    func copyNotifications(
        of bucket: BucketInfo, from volume: TakeoverVolume, _ record: inout ProtoMigrationSettings,
        stored: ProtoMigrationSettings
    ) async throws {
        let subject = SourceSettings.notificationSubject
        guard record.omissions.contains(where: { $0.subject == subject }),
            case .found(let document) = try await volume.store.document(
                "notification", of: bucket.name)
        else { return }
        var reasons = stored.omissions.filter {
            $0.subject == subject && $0.reason.hasPrefix(NotificationConfiguration.omissionPrefix)
        }
        .map(\.reason)
        if journal.ledger[bucket.name].stage == .planned,
            !volume.record.buckets.contains(bucket.name)
        {
            reasons = try await putRules(document, on: bucket)
        } else if reasons.isEmpty,
            try await context.objects.consumerDocument(.notification, of: bucket.id) == nil
        {
            return
        }
        record.omissions.removeAll { $0.subject == subject }
        record.omissions += reasons.prefix(TakeoverLimits.ruleOmissionsMax).map { reason in
            .with { ($0.subject, $0.reason) = (subject, MigrationFault.bounded(reason)) }
        }
    }

    /// - Returns: A sentence for each rule that is left out.
    private func putRules(_ document: [UInt8], on bucket: BucketInfo) async throws -> [String] {
        let targets = try await context.catalogue.system.query(.listTargets(.init())).targets
            .targets
            .map(\.target)
        var reasons: [String] = []
        let rules: NotificationConfiguration
        do {
            rules = try NotificationConfiguration(minIO: document, of: bucket, targets: targets) {
                reasons.append($0)
            }
        } catch {
            return ["The rules are not copied. \(error.message)"]
        }
        guard !rules.isEmpty,
            let current = try await context.base.access.bucket(named: bucket.name, isCurrent: true)
        else { return reasons }
        var consumers = try rules.consumers(of: bucket, targets: targets)
        for index in consumers.indices { consumers[index].isAuthorized = true }
        try await context.base.access.change(current) { _ in .put(.namesRequesters, [1]) }
        try await context.objects.setConsumers(
            consumers, kind: .notification, document: rules.document, of: bucket.id)
        return reasons
    }
}
