{{- $metrics := .Values.metrics }}
{{- $cluster := printf "%s/%s" .Release.Namespace (include "dstorage.fullname" .) }}
{{- if $metrics.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{- include "dstorage.metadata" (list . "" $metrics.serviceMonitor.labels) | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "dstorage.selector" . | nindent 6 }}
      app.kubernetes.io/component: s3
  endpoints:
    - port: s3
      path: /metrics
      interval: {{ $metrics.serviceMonitor.interval }}
      {{- with $metrics.existingSecret }}
      authorization:
        credentials: {name: {{ tpl . $ | quote }}, key: metrics-token}
      {{- end }}
      # The labels that the rules and dashboards need. A pod keeps its name when its address changes.
      relabelings:
        - {action: replace, targetLabel: job, replacement: dstorage}
        - {action: replace, targetLabel: cluster, replacement: {{ quote $cluster }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
        - action: replace
          targetLabel: node_role
          sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component]
{{- end }}

{{- if $metrics.prometheusRule.enabled }}
{{- $unknown := $metrics.prometheusRule.disabledAlerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{- include "dstorage.metadata" (list . "" $metrics.prometheusRule.labels) | nindent 2 }}
spec:
  groups:
    {{- range $path, $_ := .Files.Glob "files/rules/*.yml" }}
    {{- range ($.Files.Get $path | fromYaml).groups }}
    {{- $rules := list }}
    {{- range .rules }}
    {{- if has .alert $metrics.prometheusRule.disabledAlerts }}
    {{- $unknown = without $unknown .alert }}
    {{- else }}
    {{- /* Every selector gets this release's label, so that two releases do not alert for each other. */}}
    {{- $scoped := regexReplaceAll `\b(dst|process)_\w+` .expr "${0}{}" | replace "{}{" "{" }}
    {{- $scoped = $scoped | replace "{" (printf "{cluster=%q," $cluster) | replace ",}" "}" }}
    {{- $rules = append $rules (set . "expr" $scoped) }}
    {{- end }}
    {{- end }}
    {{- list (set . "rules" $rules) | toYaml | nindent 4 }}
    {{- end }}
    {{- end }}
{{- with $unknown }}{{ fail (print "metrics.prometheusRule.disabledAlerts: no such alert: " (join ", " .)) }}{{ end }}
{{- end }}
