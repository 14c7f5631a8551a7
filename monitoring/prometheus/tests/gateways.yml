# promtool test rules gateways.yml
rule_files: [../rules/gateways.yml]
evaluation_interval: 1m

tests:
  - name: one gateway is gone and the other is not ready
    interval: 1m
    input_series:
      - {series: 'up{cluster="a",instance="c1",job="dstorage"}', values: '1x9'}
      - {series: 'dst_gateway_ready{cluster="a",node="g1"}', values: '1 stale'}
      - {series: 'dst_gateway_ready{cluster="a",node="g2"}', values: '1 1 0 0 0 1'}
    alert_rule_test:
      - {eval_time: 3m, alertname: DstorageNoGatewayReady, exp_alerts: []}
      - eval_time: 4m
        alertname: DstorageNoGatewayReady
        exp_alerts:
          - exp_labels: {cluster: a, severity: critical}
            exp_annotations:
              summary: No gateway is ready to serve S3 requests.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragenogatewayready
      - {eval_time: 5m, alertname: DstorageNoGatewayReady, exp_alerts: []}

  - name: a gateway stays unready
    interval: 1m
    input_series:
      - {series: 'dst_gateway_ready{cluster="a",node="g1"}', values: '1 0x9'}
    alert_rule_test:
      - {eval_time: 5m, alertname: DstorageGatewayNotReady, exp_alerts: []}
      - eval_time: 6m
        alertname: DstorageGatewayNotReady
        exp_alerts:
          - exp_labels: {cluster: a, node: g1, severity: warning}
            exp_annotations:
              summary: Gateway g1 is not ready.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragegatewaynotready

  - name: server errors count, client errors do not
    interval: 1m
    input_series:
      - {series: 'dst_s3_errors_total{cluster="a",node="g1",kind="server"}', values: '0+10x30'}
      - {series: 'dst_s3_requests_total{cluster="a",node="g1",operation="GetObject"}', values: '0+100x30'}
      - {series: 'dst_s3_errors_total{cluster="b",node="g9",kind="server"}', values: '0+1x30'}
      - {series: 'dst_s3_errors_total{cluster="b",node="g9",kind="client"}', values: '0+500x30'}
      - {series: 'dst_s3_requests_total{cluster="b",node="g9",operation="GetObject"}', values: '0+1000x30'}
    alert_rule_test:
      - {eval_time: 10m, alertname: DstorageS3Errors, exp_alerts: []}
      - eval_time: 15m
        alertname: DstorageS3Errors
        exp_alerts:
          - exp_labels: {cluster: a, severity: critical}
            exp_annotations:
              summary: 10% of S3 requests fail with a server error.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorages3errors

  - name: requests are throttled
    interval: 1m
    input_series:
      - {series: 'dst_s3_errors_total{cluster="a",node="g1",kind="throttled"}', values: '0+10x30'}
      - {series: 'dst_s3_requests_total{cluster="a",node="g1",operation="GetObject"}', values: '0+100x30'}
      - {series: 'dst_s3_errors_total{cluster="b",node="g9",kind="throttled"}', values: '0+1x30'}
      - {series: 'dst_s3_errors_total{cluster="b",node="g9",kind="client"}', values: '0+500x30'}
      - {series: 'dst_s3_requests_total{cluster="b",node="g9",operation="GetObject"}', values: '0+1000x30'}
    alert_rule_test:
      - {eval_time: 10m, alertname: DstorageS3Throttled, exp_alerts: []}
      - eval_time: 15m
        alertname: DstorageS3Throttled
        exp_alerts:
          - exp_labels: {cluster: a, severity: warning}
            exp_annotations:
              summary: 10% of S3 requests get SlowDown.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorages3throttled

  - name: slow lookups count, long uploads do not
    interval: 1m
    input_series:
      - {series: 'dst_s3_request_duration_seconds_bucket{cluster="a",le="0.1",operation="HeadObject"}', values: '0+90x40'}
      - {series: 'dst_s3_request_duration_seconds_bucket{cluster="a",le="2",operation="HeadObject"}', values: '0+90x40'}
      - {series: 'dst_s3_request_duration_seconds_bucket{cluster="a",le="5",operation="HeadObject"}', values: '0+100x40'}
      - {series: 'dst_s3_request_duration_seconds_bucket{cluster="a",le="+Inf",operation="HeadObject"}', values: '0+100x40'}
      - {series: 'dst_s3_request_duration_seconds_bucket{cluster="a",le="0.1",operation="PutObject"}', values: '0+0x40'}
      - {series: 'dst_s3_request_duration_seconds_bucket{cluster="a",le="2",operation="PutObject"}', values: '0+0x40'}
      - {series: 'dst_s3_request_duration_seconds_bucket{cluster="a",le="5",operation="PutObject"}', values: '0+10x40'}
      - {series: 'dst_s3_request_duration_seconds_bucket{cluster="a",le="+Inf",operation="PutObject"}', values: '0+10x40'}
    alert_rule_test:
      - {eval_time: 15m, alertname: DstorageS3Slow, exp_alerts: []}
      - eval_time: 20m
        alertname: DstorageS3Slow
        exp_alerts:
          - exp_labels: {cluster: a, operation: HeadObject, severity: warning}
            exp_annotations:
              summary: The p99 latency of HeadObject is above 1 s.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorages3slow

  - name: under 14 days, until renewed
    interval: 1m
    input_series:
      - {series: 'dst_tls_certificate_expiry_timestamp_seconds{cluster="a",node="g1"}', values: '1296000x20'}
      - {series: 'dst_tls_certificate_expiry_timestamp_seconds{cluster="a",node="g2"}', values: '1123200x20'}
      - {series: 'dst_tls_certificate_expiry_timestamp_seconds{cluster="a",node="g3"}', values: '86400x14 7776000'}
    alert_rule_test:
      - {eval_time: 9m, alertname: DstorageTLSCertificateExpiring, exp_alerts: []}
      - eval_time: 10m
        alertname: DstorageTLSCertificateExpiring
        exp_alerts:
          - exp_labels: {cluster: a, node: g2, severity: warning}
            exp_annotations:
              summary: The HTTPS certificate of g2 has under 14 days left.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragetlscertificateexpiring
          - exp_labels: {cluster: a, node: g3, severity: warning}
            exp_annotations:
              summary: The HTTPS certificate of g3 has under 14 days left.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragetlscertificateexpiring
      - eval_time: 15m
        alertname: DstorageTLSCertificateExpiring
        exp_alerts:
          - exp_labels: {cluster: a, node: g2, severity: warning}
            exp_annotations:
              summary: The HTTPS certificate of g2 has under 14 days left.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragetlscertificateexpiring

  - name: under 2 days, until renewed
    interval: 1m
    input_series:
      - {series: 'dst_tls_certificate_expiry_timestamp_seconds{cluster="a",node="g1"}', values: '1296000x20'}
      - {series: 'dst_tls_certificate_expiry_timestamp_seconds{cluster="a",node="g2"}', values: '1123200x20'}
      - {series: 'dst_tls_certificate_expiry_timestamp_seconds{cluster="a",node="g3"}', values: '86400x14 7776000'}
    alert_rule_test:
      - {eval_time: 9m, alertname: DstorageTLSCertificateExpiryImminent, exp_alerts: []}
      - eval_time: 10m
        alertname: DstorageTLSCertificateExpiryImminent
        exp_alerts:
          - exp_labels: {cluster: a, node: g3, severity: critical}
            exp_annotations:
              summary: The HTTPS certificate of g3 has under 2 days left, or has expired.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragetlscertificateexpiryimminent
      - {eval_time: 15m, alertname: DstorageTLSCertificateExpiryImminent, exp_alerts: []}

  - name: one refused reload
    interval: 1m
    input_series:
      - {series: 'dst_tls_reload_failures_total{cluster="a",node="g1"}', values: '0 0 1x70'}
    alert_rule_test:
      - {eval_time: 1m, alertname: DstorageTLSReloadFailed, exp_alerts: []}
      - eval_time: 2m
        alertname: DstorageTLSReloadFailed
        exp_alerts:
          - exp_labels: {cluster: a, node: g1, severity: warning}
            exp_annotations:
              summary: g1 refused a new HTTPS certificate and keeps the old one.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragetlsreloadfailed
      - {eval_time: 65m, alertname: DstorageTLSReloadFailed, exp_alerts: []}

  - name: records are dropped
    interval: 1m
    input_series:
      - {series: 'dst_audit_dropped_total{cluster="a",node="g1"}', values: '0 0 7x30'}
    alert_rule_test:
      - {eval_time: 1m, alertname: DstorageAuditRecordsDropped, exp_alerts: []}
      - eval_time: 2m
        alertname: DstorageAuditRecordsDropped
        exp_alerts:
          - exp_labels: {cluster: a, node: g1, severity: critical}
            exp_annotations:
              summary: g1 dropped audit records.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorageauditrecordsdropped
      - {eval_time: 20m, alertname: DstorageAuditRecordsDropped, exp_alerts: []}

  - name: lasting errors count, a single one does not
    interval: 1m
    input_series:
      - {series: 'dst_audit_sink_errors_total{cluster="a",node="g1"}', values: '0+2x20'}
      - {series: 'dst_audit_sink_errors_total{cluster="a",node="g2"}', values: '0 1x20'}
    alert_rule_test:
      - {eval_time: 10m, alertname: DstorageAuditSinkFailing, exp_alerts: []}
      - eval_time: 11m
        alertname: DstorageAuditSinkFailing
        exp_alerts:
          - exp_labels: {cluster: a, node: g1, severity: warning}
            exp_annotations:
              summary: g1 cannot write to its audit sink.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorageauditsinkfailing

  - name: the sink falls behind
    interval: 1m
    input_series:
      - {series: 'dst_audit_buffer_bytes{cluster="a",node="g1"}', values: '50 75x9'}
      - {series: 'dst_audit_buffer_limit_bytes{cluster="a",node="g1"}', values: '100x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: DstorageAuditBufferFilling, exp_alerts: []}
      - eval_time: 6m
        alertname: DstorageAuditBufferFilling
        exp_alerts:
          - exp_labels: {cluster: a, node: g1, severity: warning}
            exp_annotations:
              summary: The audit buffer of g1 is 75% full.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorageauditbufferfilling

  - name: Vault fails for one gateway
    interval: 1m
    input_series:
      - {series: 'dst_vault_failing{cluster="a",node="g1"}', values: '0 1x5'}
      - {series: 'dst_vault_failing{cluster="a",node="g2"}', values: '0x6'}
    alert_rule_test:
      - {eval_time: 2m, alertname: DstorageVaultFailing, exp_alerts: []}
      - eval_time: 3m
        alertname: DstorageVaultFailing
        exp_alerts:
          - exp_labels: {cluster: a, severity: critical}
            exp_annotations:
              summary: A gateway cannot use Vault. Do not restart gateways.
              runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragevaultfailing
