apiVersion: v1
kind: Service
metadata:
  {{- include "dstorage.metadata" (list . "" (dict "app.kubernetes.io/component" "s3")) | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- with .Values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{- toYaml . | nindent 4 }}
  {{- end }}
  selector: {{- include "dstorage.selector" . | nindent 4 }}
  ports:
    - name: s3
      port: {{ int .Values.service.port }}
      targetPort: s3
      {{- with .Values.service.nodePort }}
      nodePort: {{ int . }}
      {{- end }}
---
apiVersion: v1
kind: Service
metadata: {{- include "dstorage.metadata" (list . "-peers" (dict "app.kubernetes.io/component" "peers")) | nindent 2 }}
spec:
  clusterIP: None
  # Pods must find each other to become ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "dstorage.selector" . | nindent 4 }}
    app.kubernetes.io/component: all
  ports:
    - {name: tcp-peers, port: 9000, targetPort: s3}
