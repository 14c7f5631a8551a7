{{- if .Values.ingress.enabled }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "dstorage.metadata" (list . "") | nindent 2 }}
  {{- /* By default, ingress-nginx refuses bodies over 1 MiB and buffers the others. */}}
  {{- $defaults := dict
    "nginx.ingress.kubernetes.io/proxy-body-size" "0"
    "nginx.ingress.kubernetes.io/proxy-request-buffering" "off"
    "nginx.ingress.kubernetes.io/backend-protocol" (ternary "HTTPS" "HTTP" .Values.tls.required) }}
  annotations: {{- mergeOverwrite $defaults .Values.ingress.annotations | toYaml | nindent 4 }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with .Values.ingress.tls }}
  tls: {{- toYaml . | nindent 4 }}
  {{- end }}
  rules:
    {{- range .Values.ingress.hosts }}
    - host: {{ quote . }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: {{ include "dstorage.fullname" $ | quote }}
                port: {name: s3}
    {{- end }}
{{- end }}
