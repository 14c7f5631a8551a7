{{- if .Values.ingress.enabled }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "dstorage.metadata" (list . "") | nindent 2 }}
  {{- /* By default, ingress-nginx refuses bodies over 1 MiB, buffers the others, answers 502 to response
  headers over 4 KiB, and repeats writes on another pod. Traefik has no annotation for its limits. */}}
  {{- $defaults := dict
    "nginx.ingress.kubernetes.io/proxy-body-size" "0"
    "nginx.ingress.kubernetes.io/proxy-request-buffering" "off"
    "nginx.ingress.kubernetes.io/proxy-buffer-size" "8k"
    "nginx.ingress.kubernetes.io/proxy-read-timeout" "120"
    "nginx.ingress.kubernetes.io/proxy-send-timeout" "120"
    "nginx.ingress.kubernetes.io/proxy-next-upstream" "off"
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
