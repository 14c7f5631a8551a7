# Tested by ../tests/coordinators.yml. Each alert has an entry in docs/operate/runbook.md.
groups:
  - name: dstorage-coordinators
    rules:
      # Only the leader of the system range exports dst_nodes.
      - alert: DstorageQuorumLost
        expr: |
          count by (cluster) (up{job="dstorage"} == 1)
          unless count by (cluster) (dst_nodes)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No coordinator leads the system range."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragequorumlost

      - alert: DstorageRangeLeaderless
        expr: max by (cluster, range) (dst_raft_has_leader{range!="system"}) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.range }} has no leader."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragerangeleaderless

      - alert: DstorageLeaderChurn
        expr: max by (cluster, range) (increase(dst_raft_leader_changes_total[30m])) > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.range }} changed its leader more than 10 times in 30 minutes."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorageleaderchurn

      - alert: DstorageReplicaLagging
        expr: max by (cluster, range) (dst_raft_replication_lag_entries) > 10000
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A voter of {{ $labels.range }} is {{ $value }} log entries behind."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragereplicalagging

      - alert: DstorageLogSyncSlow
        expr: histogram_quantile(0.99, rate(dst_raft_log_sync_duration_seconds_bucket[5m])) > 0.5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The p99 of Raft log syncs on {{ $labels.node }} is above 0.5 s."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragelogsyncslow

      - alert: DstorageRangeNearSupportedSize
        expr: max by (cluster, range) (dst_catalogue_objects) >= 80e6
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.range }} has {{ $value | humanize }} objects, and 100M are supported."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragerangenearsupportedsize

      # The maxima leave out the temporary copies of backups.
      - alert: DstorageCatalogueDiskWillFill
        expr: |
          predict_linear(max_over_time(dst_catalogue_disk_free_bytes[2h])[1d:10m], 14 * 86400)
            < dst_catalogue_disk_reserved_bytes
          and dst_catalogue_disk_free_bytes offset 6h
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "At its current rate, the disk of coordinator {{ $labels.node }} is full within 14 days."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragecataloguediskwillfill

      - alert: DstorageCatalogueCopyDoesNotFit
        expr: |
          max_over_time(dst_catalogue_disk_free_bytes[2h]) - dst_catalogue_disk_reserved_bytes
            < max without (range) (dst_catalogue_size_bytes)
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Coordinator {{ $labels.node }} has no space for a copy of its largest range."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragecataloguecopydoesnotfit

      - alert: DstorageCatalogueDiskLow
        expr: dst_catalogue_disk_free_bytes < 3 * dst_catalogue_disk_reserved_bytes
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Coordinator {{ $labels.node }} has {{ $value | humanize1024 }}B of free space left."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragecataloguedisklow

      - alert: DstorageCatalogueDiskFull
        expr: dst_catalogue_disk_free_bytes < dst_catalogue_disk_reserved_bytes
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Coordinator {{ $labels.node }} has less free space than it reserves for deletions."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragecataloguediskfull
