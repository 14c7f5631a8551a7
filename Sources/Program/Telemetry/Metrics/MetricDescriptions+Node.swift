extension MetricDescriptions {
    static let node = MetricDescription.Section(
        title: "Node",
        scope: "Every role.",
        metrics: [
            .gauge(
                "dst_build_info", by: "version", "commit", "role",
                help: """
                    Always 1. The labels give the binary's version and commit, and the node's \
                    role.
                    """),
            .counter(
                "dst_log_dropped_lines_total",
                help: "Log lines dropped because standard error was stalled or failing."),
            .gauge(
                "dst_node_connections",
                help: "Open connections that this node has accepted from other nodes."),
            .counter(
                "dst_node_connections_opened_total",
                help: "Connections that this node has opened to other nodes."),
            .counter(
                "dst_node_connection_failures_total",
                help: "Failed attempts to connect to other nodes."),
            .gauge(
                "dst_node_certificate_expiry_timestamp_seconds",
                help: """
                    Unix time at which the node's certificate for the node protocol expires. It is \
                    valid for 24 hours and renewed after 12. Absent until a joining node has one.
                    """),
        ])

    static let process = MetricDescription.Section(
        title: "Process",
        scope: """
            Every role. The nodes of `dstnode dev` share one process and all report its values.
            """,
        metrics: [
            .counter("process_cpu_seconds_total", help: "User and system CPU time of the process."),
            .gauge("process_resident_memory_bytes", help: "Resident memory of the process."),
            .gauge("process_virtual_memory_bytes", help: "Virtual memory of the process."),
            .gauge("process_open_fds", help: "Open file descriptors."),
            .gauge("process_max_fds", help: "Limit on open file descriptors."),
            .gauge("process_threads", help: "Threads of the process."),
            .gauge("process_start_time_seconds", help: "Unix time at which the process started."),
        ])

    static let discovery = MetricDescription.Section(
        title: "Discovery",
        scope: "Every role, with one `source` for each method in `DISCOVERY_METHOD`.",
        metrics: [
            .gauge(
                "dst_discovery_peers", by: "source",
                help: "Coordinator addresses that the source has found."),
            .gauge("dst_discovery_failing", by: "source", help: "1 while the source fails."),
            .gauge(
                "dst_discovery_asked_seconds", by: "source",
                help: "Unix time of the last lookup; 0 before the first."),
            .counter("dst_discovery_rounds_total", by: "source", help: "Lookups."),
            .counter("dst_discovery_calls_total", by: "source", help: "API calls of the lookups."),
            .counter("dst_discovery_failures_total", by: "source", help: "Failed lookups."),
        ])
}
