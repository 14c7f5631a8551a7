extension MetricDescriptions {
    static let requests = MetricDescription.Section(
        title: "S3 requests",
        scope: """
            Gateways. `operation` is the S3 operation, such as `GetObject`, or `Admin`, or \
            `Unknown` for a request that was refused before its operation was known. A series with \
            that label appears with its first request.
            """,
        metrics: [
            .counter(
                "dst_s3_requests_total", by: "operation", "status", "code",
                help: """
                    Requests by HTTP status and S3 error code. The code is empty on success, and \
                    `ConnectionBroken` if the response was not sent completely.
                    """),
            .counter(
                "dst_s3_errors_total", by: "kind",
                help: """
                    Error responses: `client` for 4xx, 501 and account limits, `throttled` for any \
                    other SlowDown, and `server` for any other 5xx.
                    """),
            .counter(
                "dst_account_limit_refusals_total", by: "limit",
                help: """
                    Requests refused by a limit of their account: `storage`, `requests`, \
                    `bandwidth` or `concurrency`.
                    """),
            .counter(
                "dst_account_limit_report_failures_total",
                help: "Reports of the accounts' consumption that did not reach another gateway."),
            .histogram(
                "dst_s3_request_duration_seconds", by: "operation",
                help: "Time from the request's headers to the end of the response."),
            .gauge("dst_s3_requests_in_flight", help: "Requests in progress."),
            .counter(
                "dst_s3_received_bytes_total",
                help: "Bytes of request bodies, counted when the request ends."),
            .counter(
                "dst_s3_sent_bytes_total",
                help: "Bytes of response bodies, counted when the request ends."),
        ])

    static let gateway = MetricDescription.Section(
        title: "Gateway",
        scope: """
            Gateways. The `dst_audit_` metrics need the audit log, and the `dst_tls_` metrics \
            `TLS_CERT_FILE`.
            """,
        metrics: [
            .gauge("dst_gateway_ready", help: "1 while `/ready` responds with 200."),
            .gauge(
                "dst_http_connections",
                help: "Open HTTP connections, idle ones and the scrape's included."),
            .gauge(
                "dst_vault_failing",
                help: "1 while Vault, its token or the key ring's transit key cannot be used."),
            .counter(
                "dst_vault_requests_total", by: "result",
                help: """
                    Key operations in Vault: `ok`, `unavailable`, `busy`, `unauthenticated`, \
                    `denied`, `missing_key` or `refused`.
                    """),
            .gauge("dst_gateway_memory_used_bytes", help: "Memory that requests have reserved."),
            .gauge(
                "dst_gateway_memory_limit_bytes",
                help: "Memory that requests may reserve: `GATEWAY_MEMORY`."),
            .gauge("dst_gateway_memory_waiting_requests", help: "Requests that wait for memory."),
            .counter(
                "dst_gateway_memory_refusals_total",
                help: "Requests refused with SlowDown for lack of memory."),
            .counter("dst_audit_records_total", help: "Audit records that the sink has accepted."),
            .counter(
                "dst_audit_dropped_total",
                help: """
                    Audit records lost because the buffer was full or the endpoint rejected them.
                    """),
            .counter(
                "dst_audit_sink_errors_total",
                help: "Failed or timed-out writes to the audit sink."),
            .gauge(
                "dst_audit_buffer_bytes",
                help: """
                    Audit records that wait for the sink, plus space reserved by requests in \
                    flight.
                    """),
            .gauge(
                "dst_audit_buffer_limit_bytes",
                help: "Size of the audit buffer: `AUDIT_BUFFER`."),
            .counter("dst_erasure_coded_chunks_total", help: "Chunks written as fragments."),
            .counter(
                "dst_erasure_fallback_chunks_total",
                help: "Chunks written as copies because their erasure profile lacked nodes."),
            .counter(
                "dst_erasure_reconstructed_blocks_total",
                help: "Blocks that reads computed from other fragments."),
            .counter(
                "dst_erasure_hedged_reads_total",
                help: "Fragment reads that were abandoned because their node was slow."),
            .counter(
                "dst_gateway_hedged_reads_total",
                help: "Reads of a copy that moved to another copy because their node was slow."),
            .counter(
                "dst_gateway_direct_read_bytes_total",
                help: "Ciphertext received from storage nodes without TLS, under `DIRECT_READS`."),
            .counter(
                "dst_gateway_repeated_reads_total",
                help: "Reads that were repeated over TLS and with the storage node's checksums, "
                    + "after a wrong block or a broken direct connection."),
            .counter(
                "dst_read_through_calls_total",
                help: "Lookups, listings and downloads at a migration's source for clients."),
            .counter(
                "dst_read_through_failures_total",
                help: "Read-through calls that failed or timed out."),
            .counter(
                "dst_read_through_bytes_total",
                help: "Object bytes that were streamed from a migration's source for clients."),
            .counter(
                "dst_read_through_unconfirmed_reads_total",
                help: "Reads of copied versions, possibly stale, while the source was down."),
            .gauge(
                "dst_tls_certificate_expiry_timestamp_seconds",
                help: """
                    Unix time at which the first certificate of the served HTTPS chain expires.
                    """),
            .counter(
                "dst_tls_reload_failures_total",
                help: """
                    Changes of the HTTPS certificate or key that were refused. The previous \
                    certificate stays in use.
                    """),
        ])

    static let cluster = MetricDescription.Section(
        title: "Cluster status and backups",
        scope: """
            Every gateway reports the whole cluster: aggregate with `max`, and \
            the failures tolerated with `min`. The status is that of `dstnode status`, polled \
            every 5 seconds, or every N seconds with N > 5 gateways up. While the cluster is \
            healthy and the gateway has no requests, it polls only after each scrape, and at least \
            once a minute. A value that is unknown, as without a quorum, is absent.
            """,
        metrics: [
            .gauge(
                "dst_cluster_problems",
                help: "Problems that `dstnode status` lists; 0 if the cluster is healthy."),
            .gauge(
                "dst_failures_tolerated", by: "role",
                help: """
                    How many more nodes may fail before a range loses its quorum (`coordinator`) \
                    or an object is unreadable (`storage`); -1 if too many have failed.
                    """),
            .gauge(
                "dst_domain_failures_tolerated", by: "domain",
                help: """
                    Further failures of a `disk`, `machine` or `zone` that the catalogue and all \
                    chunks survive; -1 if too many have failed.
                    """),
            .gauge(
                "dst_erasure_info", by: "profile",
                help: "Always 1. The label is the cluster's erasure profile, or `off`."),
            .gauge(
                "dst_erasure_fallback_profiles",
                help: "Erasure profiles in use whose new chunks are stored as copies for now."),
            .gauge("dst_cluster_objects", help: "Objects in all buckets."),
            .gauge("dst_cluster_object_bytes", help: "Size of all objects, counted for one copy."),
            .gauge(
                "dst_cluster_usable_bytes",
                help: "Estimate of how many more bytes of objects fit, as copies or fragments."),
            .gauge(
                "dst_cluster_clock_skew_seconds",
                help: "Largest difference between a node's clock and the system leader's."),
            .gauge(
                "dst_upgrade_pending",
                help: "1 while a node supports a newer feature version than the active one."),
            .gauge(
                "dst_backup_age_seconds",
                help: "Time since the last good backup began. Absent while there is none."),
            .gauge(
                "dst_backup_data_age_seconds",
                help: "Time since the last backup with all data began. Absent without one."),
            .gauge(
                "dst_backup_read_back_age_seconds",
                help: "Time since a gateway read a sample of a good backup. Absent until then."),
            .gauge(
                "dst_backup_remaining_bytes",
                help: "Data that the backup in progress has yet to copy."),
            .gauge(
                "dst_backup_pinned_bytes",
                help: "Deleted data that backups keep, counted for one copy."),
            .gauge(
                "dst_backup_problems",
                help: """
                    Backup problems: an absent target, a failed or overdue schedule, a missing or \
                    damaged last backup, omitted chunks, or the last backup's pin released for \
                    space.
                    """),
            .gauge(
                "dst_conversion_remaining_bytes",
                help: "Object bytes left to examine; 0 without erasure coding."),
            .gauge(
                "dst_conversion_converted_bytes",
                help: "Object bytes converted since the cluster formed."),
            .gauge(
                "dst_conversion_skipped_objects",
                help: "Objects that conversion skipped because a chunk is unreadable."),
            .gauge("dst_conversion_waiting", help: "1 while conversion has work and cannot do it."),
            .gauge("dst_conversion_paused", help: "1 while an operator has paused conversion."),
            .gauge("dst_migration_active", help: "1 from a migration's start to its end."),
            .gauge("dst_migration_paused", help: "1 while an operator has paused the migration."),
            .gauge(
                "dst_migration_waiting",
                help: "1 while the migration waits, as for its source or for free space."),
            .gauge(
                "dst_migration_failures",
                help: "Versions and whole buckets that the migration could not copy."),
            .gauge(
                "dst_migration_source_bytes",
                help: "Size of the migration's source; 0 until it is counted."),
            .gauge("dst_migration_copied_bytes", help: "Bytes that the migration has copied."),
            .gauge(
                "dst_migration_copied_versions",
                help: "Versions and delete markers that the migration has copied."),
        ])
}
