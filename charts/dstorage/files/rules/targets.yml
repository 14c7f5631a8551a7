# Tested by ../tests/targets.yml. Each alert has an entry in docs/operate/runbook.md.
groups:
  - name: dstorage-targets
    rules:
      - alert: DstorageTargetFailing
        expr: max by (cluster, kind, target) (dst_target_failing) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Deliveries to the target {{ $labels.target }} fail."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragetargetfailing

      - alert: DstorageTargetLagging
        expr: |
          max by (cluster, kind, target) (dst_target_lag_seconds) > 900
          and max by (cluster, kind, target) (dst_target_paused + dst_target_failing) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The target {{ $labels.target }} is more than 15 minutes behind."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragetargetlagging

      - alert: DstorageTargetPaused
        expr: max by (cluster, kind, target) (dst_target_paused) > 0
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "The target {{ $labels.target }} is paused."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragetargetpaused

      - alert: DstorageTargetQueueNearlyFull
        expr: |
          max by (cluster, kind, target) (dst_target_queue_bytes{kind="notification"} / dst_target_queue_limit_bytes) > 0.7
        labels: {severity: critical}
        annotations:
          summary: "The event queue of the target {{ $labels.target }} is nearly full."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragetargetqueuenearlyfull

      - alert: DstorageTargetGap
        expr: max by (cluster, kind, target) (dst_target_gap_changes) > 0
        labels: {severity: warning}
        annotations:
          summary: "Changes for the target {{ $labels.target }} were dropped."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragetargetgap

      - alert: DstorageTargetRefusedChanges
        expr: max by (cluster, kind, target) (max_over_time(dst_target_refused_changes[5m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The target {{ $labels.target }} has refused changes."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragetargetrefusedchanges
