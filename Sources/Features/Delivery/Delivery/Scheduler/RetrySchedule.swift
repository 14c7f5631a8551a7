import Messages

/// Decides when the refused versions of replication consumers are queued again. Pure.
struct RetrySchedule {
    private var entries: [ConsumerKey: (retries: Int, at: UInt64)] = [:]

    /// - Parameter consumers: All that this gateway looks after; it forgets the others.
    mutating func due(among consumers: [ConsumerKey: ProtoConsumer], at now: UInt64)
        -> [ConsumerKey]
    {
        entries = entries.filter { consumers[$0.key] != nil }
        var due: [ConsumerKey] = []
        for (key, consumer) in consumers where consumer.spec.kind == .replication {
            guard consumer.progress.failed > 0 || consumer.progress.failedUnlisted > 0 else {
                // The retried records may still be in the queue, and be refused again.
                if !consumer.hasWork || entries[key]?.at ?? 0 <= now { entries[key] = nil }
                continue
            }
            var entry = entries[key] ?? (0, now + DeliveryLimits.retryPause(after: 0))
            if entry.at <= now, !consumer.progress.hasScan {
                entry.retries += 1
                entry.at = now + DeliveryLimits.retryPause(after: entry.retries)
                due.append(key)
            }
            entries[key] = entry
        }
        return due
    }
}
