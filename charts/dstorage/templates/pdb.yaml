{{- if and .Values.podDisruptionBudget.enabled (eq .Values.mode "distributed") }}
{{- $pools := dict "all" "" }}
{{- if .Values.gateway.replicas }}{{ $_ := set $pools "gateway" "-gateway" }}{{ end }}
{{- range $component, $suffix := $pools }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "dstorage.metadata" (list $ $suffix) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "dstorage.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $component }}
{{- end }}
{{- end }}
