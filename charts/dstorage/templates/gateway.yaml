{{- if .Values.gateway.replicas }}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "dstorage.metadata" (list . "-gateway") | nindent 2 }}
spec:
  replicas: {{ int .Values.gateway.replicas }}
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels:
      {{- include "dstorage.selector" . | nindent 6 }}
      app.kubernetes.io/component: gateway
  template: {{- include "dstorage.pod" (list . "gateway") | nindent 4 }}
{{- end }}
