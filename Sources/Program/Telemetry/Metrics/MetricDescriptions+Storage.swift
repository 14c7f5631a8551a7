extension MetricDescriptions {
    static let storage = MetricDescription.Section(
        title: "Storage",
        scope: """
            Storage nodes, once the chunk store is open. With `DATA_PATHS`, each disk is a node, \
            and its series also have the label `disk`.
            """,
        metrics: [
            .gauge(
                "dst_disk_up", by: "disk",
                help: """
                    1 while this entry of `DATA_PATHS` is in service. `node` is the machine. \
                    Absent for a removed disk.
                    """),
            .gauge("dst_capacity_bytes", help: "Space that the node may use."),
            .gauge("dst_used_bytes", help: "Space in use."),
            .gauge("dst_free_bytes", help: "Space left for new chunks."),
            .gauge("dst_chunks_stored", help: "Copies and fragments of chunks on this node."),
            .gauge("dst_fragments_stored", help: "Fragments of erasure-coded chunks on this node."),
            .gauge("dst_chunks_segments", help: "Segment files."),
            .counter("dst_chunks_written_total", help: "Copies written."),
            .counter("dst_chunks_deleted_total", help: "Copies deleted."),
            .counter("dst_chunks_written_bytes_total", help: "Bytes of chunks written."),
            .counter("dst_chunks_read_bytes_total", help: "Bytes of chunks read."),
            .counter("dst_chunks_syncs_total", help: "Syncs of segments and tombstones."),
            .counter("dst_chunks_commit_groups_total", help: "Group commits."),
            .counter(
                "dst_chunks_swept_total",
                help: "Unreferenced chunks that the sweep has deleted."),
            .counter(
                "dst_chunks_sweep_examined_total",
                help: "Chunks that the sweep has looked up in the catalogue."),
            .gauge(
                "dst_sweep_brake_engaged",
                help: """
                    1 while the last sweep round found too many unreferenced chunks to delete any.
                    """),
        ])

    static let storageMaintenance = MetricDescription.Section(
        title: "Scrub and repair traffic",
        scope: """
            Storage nodes. See [Scrub](../operate/integrity.md) and [Repair](../operate/repair.md).
            """,
        metrics: [
            .gauge(
                "dst_scrub_interval_seconds",
                help: """
                    Time between scrub rounds: `SCRUB_INTERVAL`. Absent if the schedule is off.
                    """),
            .gauge("dst_scrub_running", help: "1 during a scrub round."),
            .gauge(
                "dst_scrub_progress_ratio",
                help: "Share of the current round that is done, from 0 to 1; 0 between rounds."),
            .gauge(
                "dst_scrub_last_age_seconds",
                help: "Time since the last complete round ended. Absent before the first."),
            .gauge(
                "dst_scrub_last_corrupt",
                help: """
                    Corrupt copies that the last complete round found. Absent before the first.
                    """),
            .counter("dst_chunks_scrubbed_total", help: "Copies that the scrub has verified."),
            .gauge("dst_chunks_corrupt", help: "Copies known to be corrupt and not replaced yet."),
            .counter("dst_chunks_corrupt_blocks_total", help: "Blocks that failed their checksum."),
            .counter(
                "dst_chunks_recovered_total",
                help: """
                    Copies that were missing on this node and were restored from other replica \
                    nodes.
                    """),
            .gauge(
                "dst_disk_damage_pending",
                help: "1 until damage to the disk's data is repaired."),
            .counter("dst_disk_damage_found_total", help: "Findings of damage to the disk's data."),
            .counter(
                "dst_repair_received_bytes_total",
                help: "Bytes copied to this node by repairs and moves."),
            .counter(
                "dst_repair_received_chunks_total",
                help: "Chunks copied to this node by repairs and moves."),
            .counter(
                "dst_repair_reconstructed_fragments_total",
                help: "Fragments that this node computed from other fragments."),
            .counter(
                "dst_repair_sent_bytes_total",
                help: "Bytes copied from this node by repairs and moves."),
            .counter(
                "dst_repair_uncopied_chunks_total",
                help: "Chunks that a move could not copy."),
            .counter(
                "dst_repair_throttled_seconds_total",
                help: "Time spent waiting for `REPAIR_RATE`, summed over parallel transfers."),
            .gauge(
                "dst_repair_allowed_bytes_per_second",
                help: "The part of `REPAIR_RATE` that client load leaves."),
            .gauge(
                "dst_repair_pending_chunks",
                help: "Chunks left of this node's moves in progress and of its own repair."),
        ])
}
