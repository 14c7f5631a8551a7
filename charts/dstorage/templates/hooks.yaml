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
{{ include "dstorage.hookJob" (list $ $script $events 0 $.Values.hooks.timeoutSeconds) }}
{{- end }}
