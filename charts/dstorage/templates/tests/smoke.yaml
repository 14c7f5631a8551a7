apiVersion: v1
kind: Pod
metadata:
  name: {{ include "dstorage.fullname" . }}-test
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "dstorage.hookLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
    {{- with .Values.hooks.podAnnotations }}{{ toYaml . | nindent 4 }}{{ end }}
spec: {{- include "dstorage.hookPod" (list . "test") | nindent 2 }}
