# Tested by ../tests/nodes.yml. Each alert has an entry in docs/operate/runbook.md.
groups:
  - name: dstorage-nodes
    rules:
      - alert: DstorageClusterUnreachable
        expr: |
          max by (cluster) (up{job="dstorage"}) == 0
          or absent(up{job="dstorage"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus can scrape no node."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorageclusterunreachable

      - alert: DstorageNodeUnreachable
        expr: up{job="dstorage"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragenodeunreachable

      - alert: DstorageNodeDown
        expr: max by (cluster, role) (dst_nodes{state="down"}) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The cluster has no heartbeat from {{ $value }} {{ $labels.role }} node(s)."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragenodedown

      # A role with a single node never tolerates a failure, and is exempt.
      - alert: DstorageNoFailureTolerated
        expr: |
          min by (cluster, role) (dst_failures_tolerated) < 1
          and sum by (cluster, role) (max by (cluster, role, state) (dst_nodes)) > 1
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "The cluster cannot tolerate another {{ $labels.role }} failure."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragenofailuretolerated

      - alert: DstorageClusterProblems
        expr: max by (cluster) (dst_cluster_problems) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "dstnode status reports {{ $value }} problem(s)."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorageclusterproblems

      - alert: DstorageNodeRestarting
        expr: changes(process_start_time_seconds{job="dstorage"}[30m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} restarted {{ $value }} times in 30 minutes."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragenoderestarting

      - alert: DstorageFileDescriptorsLow
        expr: process_open_fds{job="dstorage"} / process_max_fds > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} uses {{ $value | humanizePercentage }} of its file descriptors."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragefiledescriptorslow

      # A node certificate lasts 24 hours and is renewed after 12.
      - alert: DstorageNodeCertificateExpiring
        expr: dst_node_certificate_expiry_timestamp_seconds - time() < 6 * 3600
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "The node certificate of {{ $labels.node }} was not renewed and has under 6 hours left."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragenodecertificateexpiring

      - alert: DstorageClockSkew
        expr: max by (cluster) (dst_cluster_clock_skew_seconds) > 10
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A node's clock differs from the leader's by {{ $value | humanizeDuration }}."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorageclockskew

      - alert: DstorageDiscoveryFailing
        expr: dst_discovery_failing > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.source }} discovery fails on {{ $labels.node }}."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragediscoveryfailing

      - alert: DstorageUpgradePending
        expr: max by (cluster) (dst_upgrade_pending) > 0
        for: 2d
        labels: {severity: warning}
        annotations:
          summary: "An upgrade has not been finalized for two days."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorageupgradepending
