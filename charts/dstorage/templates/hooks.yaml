{{- $name := include "dstorage.fullname" . }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- /* A rollback runs the hooks of the revision that it returns to, so a standalone one needs this too. */}}
{{- $hooks := dict "before-upgrade" "pre-rollback" }}
{{- if or (eq .Values.mode "distributed") (gt (dig "spec" "replicas" 1 $live | int) 1) }}
{{- $_ := set $hooks "before-upgrade" "pre-upgrade,pre-rollback" }}
{{- end }}
{{- if eq .Values.mode "distributed" }}
{{- $_ := set $hooks "after-upgrade" "post-upgrade,post-rollback" }}
{{- /* A kept claim may hold a cluster with fewer copies. */}}
{{- if lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name) }}
{{- $_ = set $hooks "after-upgrade" "post-install,post-upgrade,post-rollback" }}
{{- end }}
{{- end }}
{{- range $script, $events := $hooks }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "dstorage.metadata" (list $ (print "-" $script)) | nindent 2 }}
  annotations:
    helm.sh/hook: {{ $events }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: {{ int $.Values.hooks.timeoutSeconds }}
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{- include "dstorage.hookLabels" $ | nindent 8 }}
      annotations: {{- toYaml $.Values.hooks.podAnnotations | nindent 8 }}
    spec:
      {{- include "dstorage.hookPod" (list $ $script) | nindent 6 }}
      {{- /* A hook that the next upgrade replaces must not go on with the old values. */}}
      terminationGracePeriodSeconds: 1
{{- end }}
