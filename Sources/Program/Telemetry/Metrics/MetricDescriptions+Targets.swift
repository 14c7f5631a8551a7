extension MetricDescriptions {
    static let targets = MetricDescription.Section(
        title: "Targets",
        scope: """
            Every gateway exports the same values for each [target](../objects/targets.md), so \
            aggregate with `max`. `kind` is `notification` or `replication`. They are absent while \
            a range has no leader.
            """,
        metrics: [
            ("dst_target_failing", "1 while deliveries fail, or buckets name a missing target."),
            ("dst_target_paused", "1 while the target is paused."),
            ("dst_target_backlog_changes", "Changes that are queued for the target."),
            ("dst_target_backlog_object_bytes", "Size of the new versions among those changes."),
            ("dst_target_lag_seconds", "Age of the oldest queued change."),
            ("dst_target_refused_changes", "Refused changes that await a retry."),
            ("dst_target_gap_changes", "Events or version deletions dropped since the last clear."),
            ("dst_target_scans", "Replication scans in progress, which will queue more changes."),
            ("dst_target_queue_bytes", "Size of the target's queues in the fullest range."),
            ("dst_target_queue_limit_bytes", "Limit of the target's queues in each range."),
        ].map { .gauge($0, by: "kind", "target", help: $1) })

    static let deliveries = MetricDescription.Section(
        title: "Deliveries",
        scope: "Each gateway counts what it sends to targets, so aggregate with `sum`.",
        metrics: [
            .counter(
                "dst_deliveries_total", by: "result", "target",
                help: "Attempts to deliver a change: `delivered`, `refused` or `failed`."),
            .histogram(
                "dst_delivery_latency_seconds", by: "target",
                help: "Time from a change to its delivery, without scanned and refused changes."),
            .gauge(
                "dst_delivery_lease", by: "target",
                help: "1 while this gateway holds the target's lease."),
        ])
}
