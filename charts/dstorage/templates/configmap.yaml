# A change restarts no pod: a standalone pod keeps serving while others join it.
apiVersion: v1
kind: ConfigMap
metadata: {{- include "dstorage.metadata" (list . "-mode") | nindent 2 }}
data:
  CHART_MODE: {{ .Values.mode }}
  {{- if eq .Values.mode "distributed" }}
  DISCOVERY_METHOD: dns
  DISCOVERY_DNS_NAMES: "{{ include "dstorage.peers" . }}.:9000"
  REPLICATION_FACTOR: {{ include "dstorage.copies" . | quote }}
  {{- with include "dstorage.erasureCoding" . }}
  ERASURE_CODING: {{ quote . }}
  {{- end }}
  {{- end }}
