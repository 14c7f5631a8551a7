# promtool test rules targets.yml
rule_files: [../rules/targets.yml]
evaluation_interval: 1m

tests:
  - name: a target fails, and another only briefly
    interval: 1m
    input_series:
      - {series: 'dst_target_failing{cluster="a",kind="notification",target="a"}', values: '1x10'}
      - {series: 'dst_target_failing{cluster="a",kind="notification",target="b"}', values: '0 1 1 0x7'}
    alert_rule_test:
      - {eval_time: 4m, alertname: DstorageTargetFailing, exp_alerts: []}
      - eval_time: 6m
        alertname: DstorageTargetFailing
        exp_alerts:
          - exp_labels: {cluster: a, kind: notification, target: a, severity: warning}
            exp_annotations:
              summary: Deliveries to the target a fail.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragetargetfailing

  - name: a working, a paused and a failing target are behind
    interval: 1m
    input_series:
      - {series: 'dst_target_lag_seconds{cluster="a",kind="notification",target="a"}', values: '1000x20'}
      - {series: 'dst_target_paused{cluster="a",kind="notification",target="a"}', values: '0x20'}
      - {series: 'dst_target_failing{cluster="a",kind="notification",target="a"}', values: '0x20'}
      - {series: 'dst_target_lag_seconds{cluster="a",kind="notification",target="b"}', values: '1000x20'}
      - {series: 'dst_target_paused{cluster="a",kind="notification",target="b"}', values: '1x20'}
      - {series: 'dst_target_failing{cluster="a",kind="notification",target="b"}', values: '0x20'}
      - {series: 'dst_target_lag_seconds{cluster="a",kind="notification",target="c"}', values: '1000x20'}
      - {series: 'dst_target_paused{cluster="a",kind="notification",target="c"}', values: '0x20'}
      - {series: 'dst_target_failing{cluster="a",kind="notification",target="c"}', values: '1x20'}
    alert_rule_test:
      - {eval_time: 14m, alertname: DstorageTargetLagging, exp_alerts: []}
      - eval_time: 16m
        alertname: DstorageTargetLagging
        exp_alerts:
          - exp_labels: {cluster: a, kind: notification, target: a, severity: warning}
            exp_annotations:
              summary: The target a is more than 15 minutes behind.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragetargetlagging

  - name: a target stays paused
    interval: 1m
    input_series:
      - {series: 'dst_target_paused{cluster="a",kind="notification",target="a"}', values: '1x370'}
      - {series: 'dst_target_paused{cluster="a",kind="notification",target="b"}', values: '0x370'}
    alert_rule_test:
      - {eval_time: 359m, alertname: DstorageTargetPaused, exp_alerts: []}
      - eval_time: 361m
        alertname: DstorageTargetPaused
        exp_alerts:
          - exp_labels: {cluster: a, kind: notification, target: a, severity: warning}
            exp_annotations:
              summary: The target a is paused.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragetargetpaused

  - name: a queue of events and one of replicas fill
    interval: 1m
    input_series:
      - {series: 'dst_target_queue_bytes{cluster="a",kind="notification",target="a"}', values: '69 71'}
      - {series: 'dst_target_queue_limit_bytes{cluster="a",kind="notification",target="a"}', values: '100 100'}
      - {series: 'dst_target_queue_bytes{cluster="a",kind="replication",target="r"}', values: '80 80'}
      - {series: 'dst_target_queue_limit_bytes{cluster="a",kind="replication",target="r"}', values: '100 100'}
    alert_rule_test:
      - {eval_time: 0m, alertname: DstorageTargetQueueNearlyFull, exp_alerts: []}
      - eval_time: 1m
        alertname: DstorageTargetQueueNearlyFull
        exp_alerts:
          - exp_labels: {cluster: a, kind: notification, target: a, severity: critical}
            exp_annotations:
              summary: The event queue of the target a is nearly full.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragetargetqueuenearlyfull

  - name: events are dropped
    interval: 1m
    input_series:
      - {series: 'dst_target_gap_changes{cluster="a",kind="notification",target="a"}', values: '0 3'}
    alert_rule_test:
      - {eval_time: 0m, alertname: DstorageTargetGap, exp_alerts: []}
      - eval_time: 1m
        alertname: DstorageTargetGap
        exp_alerts:
          - exp_labels: {cluster: a, kind: notification, target: a, severity: warning}
            exp_annotations:
              summary: Changes for the target a were dropped.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragetargetgap

  - name: a retry fails for one target and succeeds for another
    interval: 1m
    input_series:
      - {series: 'dst_target_refused_changes{cluster="a",kind="notification",target="a"}', values: '2x8 0 2x10'}
      - {series: 'dst_target_refused_changes{cluster="a",kind="notification",target="b"}', values: '2x8 0x11'}
    alert_rule_test:
      - {eval_time: 14m, alertname: DstorageTargetRefusedChanges, exp_alerts: []}
      - eval_time: 16m
        alertname: DstorageTargetRefusedChanges
        exp_alerts:
          - exp_labels: {cluster: a, kind: notification, target: a, severity: warning}
            exp_annotations:
              summary: The target a has refused changes.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragetargetrefusedchanges
