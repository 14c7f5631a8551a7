# Tested by ../tests/gateways.yml. Each alert has an entry in docs/operate/runbook.md.
groups:
  - name: dstorage-gateways
    rules:
      - alert: DstorageNoGatewayReady
        expr: |
          count by (cluster) (up{job="dstorage"} == 1)
          unless count by (cluster) (dst_gateway_ready == 1)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No gateway is ready to serve S3 requests."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragenogatewayready

      - alert: DstorageGatewayNotReady
        expr: dst_gateway_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Gateway {{ $labels.node }} is not ready."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragegatewaynotready

      - alert: DstorageS3Errors
        expr: |
          sum by (cluster) (rate(dst_s3_errors_total{kind="server"}[5m]))
          / sum by (cluster) (rate(dst_s3_requests_total[5m])) > 0.01
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of S3 requests fail with a server error."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorages3errors

      - alert: DstorageS3Throttled
        expr: |
          sum by (cluster) (rate(dst_s3_errors_total{kind="throttled"}[5m]))
          / sum by (cluster) (rate(dst_s3_requests_total[5m])) > 0.01
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of S3 requests get SlowDown."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorages3throttled

      # Only operations whose duration does not depend on an object's size.
      - alert: DstorageS3Slow
        expr: |
          histogram_quantile(0.99, sum by (cluster, operation, le) (rate(
            dst_s3_request_duration_seconds_bucket{operation=~"Head.*|List.*|DeleteObject"}[5m]
          ))) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The p99 latency of {{ $labels.operation }} is above 1 s."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorages3slow

      - alert: DstorageTLSCertificateExpiring
        expr: dst_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The HTTPS certificate of {{ $labels.node }} has under 14 days left."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragetlscertificateexpiring

      - alert: DstorageTLSCertificateExpiryImminent
        expr: dst_tls_certificate_expiry_timestamp_seconds - time() < 2 * 86400
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "The HTTPS certificate of {{ $labels.node }} has under 2 days left, or has expired."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragetlscertificateexpiryimminent

      - alert: DstorageTLSReloadFailed
        expr: increase(dst_tls_reload_failures_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} refused a new HTTPS certificate and keeps the old one."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragetlsreloadfailed

      - alert: DstorageVaultFailing
        expr: max by (cluster) (dst_vault_failing) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: A gateway cannot use Vault. Do not restart gateways.
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstoragevaultfailing

      - alert: DstorageAuditRecordsDropped
        expr: increase(dst_audit_dropped_total[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.node }} dropped audit records."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorageauditrecordsdropped

      - alert: DstorageAuditSinkFailing
        expr: increase(dst_audit_sink_errors_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} cannot write to its audit sink."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorageauditsinkfailing

      - alert: DstorageAuditBufferFilling
        expr: dst_audit_buffer_bytes / dst_audit_buffer_limit_bytes > 0.5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The audit buffer of {{ $labels.node }} is {{ $value | humanizePercentage }} full."
          runbook_url: file:///usr/share/doc/dstnode/operate/runbook.md#dstorageauditbufferfilling
