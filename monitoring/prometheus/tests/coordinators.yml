# promtool test rules coordinators.yml
rule_files: [../rules/coordinators.yml]
evaluation_interval: 1m

tests:
  - name: the leader goes and none follows; another cluster has one
    interval: 1m
    input_series:
      - {series: 'up{cluster="a",instance="g1",job="dstorage"}', values: '1x9'}
      - {series: 'dst_nodes{cluster="a",role="coordinator",state="up"}', values: '3 3 stale _ _ 3'}
      - {series: 'up{cluster="b",instance="g9",job="dstorage"}', values: '1x9'}
      - {series: 'dst_nodes{cluster="b",role="coordinator",state="up"}', values: '3x9'}
    alert_rule_test:
      - {eval_time: 2m, alertname: DstorageQuorumLost, exp_alerts: []}
      - eval_time: 3m
        alertname: DstorageQuorumLost
        exp_alerts:
          - exp_labels: {cluster: a, severity: critical}
            exp_annotations:
              summary: No coordinator leads the system range.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragequorumlost
      - {eval_time: 5m, alertname: DstorageQuorumLost, exp_alerts: []}

  - name: no replica knows a leader
    interval: 1m
    input_series:
      - {series: 'dst_raft_has_leader{cluster="a",node="c1",range="range-1"}', values: '0x9'}
      - {series: 'dst_raft_has_leader{cluster="a",node="c2",range="range-1"}', values: '1 1 0 0 1'}
    alert_rule_test:
      - {eval_time: 2m, alertname: DstorageRangeLeaderless, exp_alerts: []}
      - eval_time: 3m
        alertname: DstorageRangeLeaderless
        exp_alerts:
          - exp_labels: {cluster: a, range: range-1, severity: critical}
            exp_annotations:
              summary: range-1 has no leader.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragerangeleaderless
      - {eval_time: 4m, alertname: DstorageRangeLeaderless, exp_alerts: []}

  - name: a change every minute, against a rolling restart
    interval: 1m
    input_series:
      - {series: 'dst_raft_leader_changes_total{cluster="a",node="c1",range="system"}', values: '0+1x30'}
      - {series: 'dst_raft_leader_changes_total{cluster="a",node="c1",range="range-1"}', values: '0+1x6 6x24'}
    alert_rule_test:
      - {eval_time: 10m, alertname: DstorageLeaderChurn, exp_alerts: []}
      - eval_time: 20m
        alertname: DstorageLeaderChurn
        exp_alerts:
          - exp_labels: {cluster: a, range: system, severity: warning}
            exp_annotations:
              summary: system changed its leader more than 10 times in 30 minutes.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorageleaderchurn

  - name: a voter stays behind
    interval: 1m
    input_series:
      - {series: 'dst_raft_replication_lag_entries{cluster="a",node="c1",range="range-1"}', values: '100 20000x20'}
    alert_rule_test:
      - {eval_time: 15m, alertname: DstorageReplicaLagging, exp_alerts: []}
      - eval_time: 16m
        alertname: DstorageReplicaLagging
        exp_alerts:
          - exp_labels: {cluster: a, range: range-1, severity: warning}
            exp_annotations:
              summary: A voter of range-1 is 20000 log entries behind.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragereplicalagging

  - name: one disk is slow
    interval: 1m
    input_series:
      - {series: 'dst_raft_log_sync_duration_seconds_bucket{cluster="a",le="0.1",node="c1"}', values: '0+90x40'}
      - {series: 'dst_raft_log_sync_duration_seconds_bucket{cluster="a",le="2",node="c1"}', values: '0+90x40'}
      - {series: 'dst_raft_log_sync_duration_seconds_bucket{cluster="a",le="5",node="c1"}', values: '0+100x40'}
      - {series: 'dst_raft_log_sync_duration_seconds_bucket{cluster="a",le="+Inf",node="c1"}', values: '0+100x40'}
      - {series: 'dst_raft_log_sync_duration_seconds_bucket{cluster="a",le="0.1",node="c2"}', values: '0+1000x40'}
      - {series: 'dst_raft_log_sync_duration_seconds_bucket{cluster="a",le="2",node="c2"}', values: '0+1000x40'}
      - {series: 'dst_raft_log_sync_duration_seconds_bucket{cluster="a",le="5",node="c2"}', values: '0+1001x40'}
      - {series: 'dst_raft_log_sync_duration_seconds_bucket{cluster="a",le="+Inf",node="c2"}', values: '0+1001x40'}
    alert_rule_test:
      - {eval_time: 15m, alertname: DstorageLogSyncSlow, exp_alerts: []}
      - eval_time: 20m
        alertname: DstorageLogSyncSlow
        exp_alerts:
          - exp_labels: {cluster: a, node: c1, severity: warning}
            exp_annotations:
              summary: The p99 of Raft log syncs on c1 is above 0.5 s.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragelogsyncslow

  - name: free space nears the reserve
    interval: 1m
    input_series:
      - {series: 'dst_catalogue_disk_free_bytes{cluster="a",node="c1"}', values: '4294967296 2147483648x19 536870912x9'}
      - {series: 'dst_catalogue_disk_reserved_bytes{cluster="a",node="c1"}', values: '1073741824x30'}
    alert_rule_test:
      - {eval_time: 15m, alertname: DstorageCatalogueDiskLow, exp_alerts: []}
      - eval_time: 16m
        alertname: DstorageCatalogueDiskLow
        exp_alerts:
          - exp_labels: {cluster: a, node: c1, severity: warning}
            exp_annotations:
              summary: Coordinator c1 has 2GiB of free space left.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragecataloguedisklow

  - name: free space falls below the reserve
    interval: 1m
    input_series:
      - {series: 'dst_catalogue_disk_free_bytes{cluster="a",node="c1"}', values: '4294967296 2147483648x19 536870912x9'}
      - {series: 'dst_catalogue_disk_reserved_bytes{cluster="a",node="c1"}', values: '1073741824x30'}
    alert_rule_test:
      - {eval_time: 22m, alertname: DstorageCatalogueDiskFull, exp_alerts: []}
      - eval_time: 23m
        alertname: DstorageCatalogueDiskFull
        exp_alerts:
          - exp_labels: {cluster: a, node: c1, severity: critical}
            exp_annotations:
              summary: Coordinator c1 has less free space than it reserves for deletions.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragecataloguediskfull

  - name: a range nears the supported size
    interval: 1m
    input_series:
      - {series: 'dst_catalogue_objects{cluster="a",node="c1",range="range-1"}', values: '79000000x59 80000000x80'}
      - {series: 'dst_catalogue_objects{cluster="a",node="c2",range="range-1"}', values: '79000000x140'}
      - {series: 'dst_catalogue_objects{cluster="a",node="c1",range="range-2"}', values: '79000000x140'}
    alert_rule_test:
      - {eval_time: 110m, alertname: DstorageRangeNearSupportedSize, exp_alerts: []}
      - eval_time: 130m
        alertname: DstorageRangeNearSupportedSize
        exp_alerts:
          - exp_labels: {cluster: a, range: range-1, severity: warning}
            exp_annotations:
              summary: range-1 has 80M objects, and 100M are supported.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragerangenearsupportedsize

  - name: one disk loses 14 GB a day, one a tenth of that, and one holds a backup's copy for an hour
    interval: 1m
    input_series:
      - {series: 'dst_catalogue_disk_free_bytes{cluster="a",node="c1"}', values: '100000000000-10000000x480'}
      - {series: 'dst_catalogue_disk_free_bytes{cluster="a",node="c2"}', values: '100000000000-1000000x480'}
      - {series: 'dst_catalogue_disk_free_bytes{cluster="a",node="c3"}', values: '100000000000x380 20000000000x60 100000000000x40'}
      - {series: 'dst_catalogue_disk_reserved_bytes{cluster="a",node="c1"}', values: '1073741824x480'}
      - {series: 'dst_catalogue_disk_reserved_bytes{cluster="a",node="c2"}', values: '1073741824x480'}
      - {series: 'dst_catalogue_disk_reserved_bytes{cluster="a",node="c3"}', values: '1073741824x480'}
    alert_rule_test:
      - {eval_time: 6h, alertname: DstorageCatalogueDiskWillFill, exp_alerts: []}
      - eval_time: 8h
        alertname: DstorageCatalogueDiskWillFill
        exp_alerts:
          - exp_labels: {cluster: a, node: c1, severity: warning}
            exp_annotations:
              summary: At its current rate, the disk of coordinator c1 is full within 14 days.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragecataloguediskwillfill

  - name: the largest range outgrows the free space
    interval: 1m
    input_series:
      - {series: 'dst_catalogue_disk_free_bytes{cluster="a",node="c1"}', values: '30000000000x90'}
      - {series: 'dst_catalogue_disk_reserved_bytes{cluster="a",node="c1"}', values: '1000000000x90'}
      - {series: 'dst_catalogue_size_bytes{cluster="a",node="c1",range="range-1"}', values: '28000000000x19 29500000000x70'}
      - {series: 'dst_catalogue_size_bytes{cluster="a",node="c1",range="range-2"}', values: '20000000000x90'}
    alert_rule_test:
      - {eval_time: 75m, alertname: DstorageCatalogueCopyDoesNotFit, exp_alerts: []}
      - eval_time: 85m
        alertname: DstorageCatalogueCopyDoesNotFit
        exp_alerts:
          - exp_labels: {cluster: a, node: c1, severity: warning}
            exp_annotations:
              summary: Coordinator c1 has no space for a copy of its largest range.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragecataloguecopydoesnotfit
