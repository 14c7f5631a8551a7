extension MetricDescriptions {
    static let systemLeader = MetricDescription.Section(
        title: "Nodes and partitions",
        scope: """
            Only the leader of the system range, so they are absent without a quorum. Aggregate \
            with `max`.
            """,
        metrics: [
            .gauge(
                "dst_nodes", by: "role", "state",
                help: """
                    Nodes by state: `up`, `suspect`, `down`, `stopped` or `lost`. Removed nodes \
                    are not counted.
                    """),
            .gauge("dst_partitions", help: "Partitions of the cluster map."),
            .gauge(
                "dst_partitions_under_replicated",
                help: "Partitions with fewer replica nodes up than the replication factor."),
            .gauge("dst_partitions_moving", help: "Partitions that are being moved."),
            .gauge("dst_replication_factor", help: "Copies that each chunk should have."),
        ])

    static let lifecycleRules = MetricDescription.Section(
        title: "Lifecycle rules",
        scope: """
            Every coordinator, for the ranges that it leads. Aggregate with `sum`, and the backlog \
            with `max`. See [lifecycle](../objects/lifecycle.md).
            """,
        metrics: [
            .counter(
                "dst_lifecycle_expired_total", by: "kind",
                help: """
                    Deletions by kind: `current` and `noncurrent` versions, an expired delete \
                    `marker`, or an incomplete `upload`.
                    """),
            .counter(
                "dst_lifecycle_skipped_total", by: "reason",
                help: """
                    Deletions that were due and not done, once per pass: the version was `locked`, \
                    or `changed` after it was examined.
                    """),
            .counter(
                "dst_lifecycle_removed_bytes_total",
                help: "Size of the versions that were removed permanently."),
            .counter("dst_lifecycle_examined_total", help: "Versions and uploads examined."),
            .counter("dst_lifecycle_passes_total", help: "Completed passes over a bucket."),
            .counter(
                "dst_lifecycle_failures_total",
                help: "Interruptions of a pass by an error. The pass is resumed."),
            .gauge("dst_lifecycle_buckets", help: "Buckets with a lifecycle configuration."),
            .gauge(
                "dst_lifecycle_backlog_seconds",
                help: "How long the oldest unfinished pass has been due. It grows during a hold."),
        ])

    static let raft = MetricDescription.Section(
        title: "Raft",
        scope: """
            Every coordinator that belongs to a cluster. `range` is `system`, `range-1` and so on. \
            Indexes and lags are sampled every second.
            """,
        metrics: [
            .gauge("dst_raft_leader", by: "range", help: "1 while this node leads the range."),
            .gauge(
                "dst_raft_has_leader", by: "range",
                help: "1 while this node knows a leader of the range."),
            .gauge("dst_raft_term", by: "range", help: "Current term."),
            .gauge("dst_raft_voters", by: "range", help: "Voting members."),
            .gauge(
                "dst_raft_commit_index", by: "range",
                help: "Last log entry that this node knows to be committed."),
            .gauge(
                "dst_raft_applied_index", by: "range",
                help: "Last log entry applied to this node's replica."),
            .gauge(
                "dst_raft_apply_lag_entries", by: "range",
                help: "Committed entries that this node has not applied yet."),
            .gauge(
                "dst_raft_replication_lag_entries", by: "range",
                help: """
                    Committed entries that the slowest voter has not acknowledged. Only on the \
                    range's leader; a voter that has not responded to this leader yet lacks all.
                    """),
            .counter(
                "dst_raft_elections_total", by: "range",
                help: "Elections that this node has started, without pre-votes."),
            .counter(
                "dst_raft_leader_changes_total", by: "range",
                help: """
                    Terms in which this node has seen a leader, the first one and transfers for \
                    balance included.
                    """),
            .histogram("dst_raft_log_sync_duration_seconds", help: "Duration of log syncs."),
            .counter("dst_raft_log_syncs_total", help: "Log syncs."),
            .counter("dst_raft_log_sync_seconds_total", help: "Time spent in log syncs."),
            .gauge(
                "dst_raft_log_sync_seconds_p99",
                help: """
                    Upper bound of the 99th percentile of log syncs since the process started. \
                    Prefer the histogram.
                    """),
            .histogram(
                "dst_raft_proposal_duration_seconds",
                help: "Time from the arrival of a catalogue write at its leader to its commit."),
            .counter(
                "dst_raft_proposals_total",
                help: "Catalogue writes that this node has committed as leader."),
            .counter(
                "dst_raft_proposal_seconds_total",
                help: "Time from arrival to commit, summed over catalogue writes."),
            .gauge(
                "dst_raft_proposal_seconds_p99",
                help: """
                    Upper bound of the 99th percentile of catalogue writes since the process \
                    started. Prefer the histogram.
                    """),
            .counter("dst_raft_lease_reads_total", help: "Reads served under a leader lease."),
            .counter(
                "dst_raft_requests_refused_total",
                help: "Catalogue requests refused because a queue was full."),
            .counter(
                "dst_raft_messages_dropped_total",
                help: "Raft messages dropped because a queue was full."),
        ])

    static let catalogue = MetricDescription.Section(
        title: "Catalogue and garbage",
        scope: """
            Every coordinator that belongs to a cluster. Metrics with `range` describe its own \
            replica and are sampled every 5 seconds; the system range has only a size. For the \
            cluster's total use `sum(max by (range) (…))`.
            """,
        metrics: [
            .gauge("dst_catalogue_size_bytes", by: "range", help: "Size of the replica's files."),
            .gauge("dst_catalogue_objects", by: "range", help: "Objects in the range."),
            .gauge(
                "dst_catalogue_object_bytes", by: "range",
                help: "Size of the range's objects, counted for one copy."),
            .gauge("dst_catalogue_uploads", by: "range", help: "Multipart uploads in progress."),
            .gauge(
                "dst_garbage_queue_entries", by: "range",
                help: """
                    Entries of the queue of deleted data whose chunks are not removed yet, those \
                    that a backup pins included.
                    """),
            .gauge(
                "dst_garbage_oldest_age_seconds", by: "range",
                help: """
                    Age of the oldest garbage that no backup pins; 0 if there is none. It exceeds \
                    `GARBAGE_GRACE` on hold and while a storage node is down.
                    """),
            .gauge("dst_undo_versions", by: "range", help: "Removed versions in the undo history."),
            .gauge("dst_undo_bytes", by: "range", help: "Their size, counted once."),
            .gauge(
                "dst_undo_complete_seconds", by: "range",
                help: """
                    How far back every bucket that keeps a history can be rewound; 0 if none keeps \
                    one. It falls below `UNDO_WINDOW` when disks run short.
                    """),
            .gauge("dst_catalogue_disk_free_bytes", help: "Free space on the coordinator's disk."),
            .gauge(
                "dst_catalogue_disk_reserved_bytes",
                help: """
                    Free space that the coordinator needs. While most coordinators have less, \
                    writes succeed only in space freed by deletions.
                    """),
            .counter(
                "dst_catalogue_comparisons_total",
                help: "Comparisons of a range's replicas that this node has led."),
            .counter(
                "dst_catalogue_differences_total",
                help: "Replicas that those comparisons found to differ."),
            .counter(
                "dst_catalogue_rebuilds_total",
                help: "Replicas of this coordinator that were rebuilt from a snapshot."),
        ])

    static let maintenance = MetricDescription.Section(
        title: "Repair, fsck and hold",
        scope: """
            Every coordinator. Aggregate with `max`, except `dst_copies_missing` and the counter, \
            which take `sum`. A census is one run of [fsck](../operate/integrity.md).
            """,
        metrics: [
            .gauge(
                "dst_copies_missing",
                help: "Copies and fragments queued for repair in the ranges that this node leads."),
            .gauge(
                "dst_repair_pending_partitions",
                help: """
                    Copies of partitions that are still to be made; 0 except on the system leader.
                    """),
            .gauge(
                "dst_repair_last_copy_partitions",
                help: """
                    Partitions with only one replica node up, or only K of K+M; 0 except on the \
                    system leader.
                    """),
            .counter(
                "dst_repair_incomplete_moves_total",
                help: "Moves committed without some chunk."),
            .gauge(
                "dst_census_interval_seconds",
                help: "Time between censuses: `FSCK_INTERVAL`. Absent if the schedule is off."),
            .gauge(
                "dst_census_age_seconds",
                help: """
                    Time since the last census of the range that has waited longest. Absent before \
                    the first.
                    """),
            .gauge("dst_census_objects", help: "Objects that the last census checked."),
            .gauge("dst_census_chunks", help: "Chunks that the last census checked."),
            .gauge(
                "dst_census_copies_missing",
                help: "Copies found missing or corrupt and not repaired yet."),
            .gauge(
                "dst_census_copies_unknown",
                help: "Copies on nodes that did not respond to the last census."),
            .gauge("dst_objects_damaged", help: "Objects that `dstnode fsck --damaged` lists."),
            .gauge(
                "dst_hold",
                help: "1 while the cluster is on hold. Absent without contact with the leader."),
            .gauge(
                "dst_feature_version",
                help: "The active feature version. Absent without contact with the leader."),
        ])
}
