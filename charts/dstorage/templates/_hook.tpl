{{/* The name differs from the nodes', so that no Service or disruption budget selects these pods. */}}
{{- define "dstorage.hookLabels" -}}
{{- $labels := include "dstorage.selector" . | fromYaml -}}
{{- $_ := set $labels "app.kubernetes.io/name" (print (include "dstorage.name" .) "-hook") -}}
{{- merge $labels .Values.hooks.podLabels .Values.commonLabels | toYaml -}}
{{- end -}}

{{/*
The spec of a pod that runs a script against the cluster. Takes the context and the script's name.
It needs no other object of the release, because Argo CD also runs pre-upgrade hooks before the first sync.
*/}}
{{- define "dstorage.hookPod" -}}
{{- $script := last . -}}
{{- with first . -}}
{{- include "dstorage.podDefaults" . }}
restartPolicy: Never
{{- if not .Values.serviceAccount.create }}
serviceAccountName: {{ include "dstorage.serviceAccount" . | quote }}
{{- end }}
affinity: {{- pick .Values.affinity "nodeAffinity" | toYaml | nindent 2 }}
nodeSelector: {{- toYaml .Values.nodeSelector | nindent 2 }}
tolerations: {{- toYaml .Values.tolerations | nindent 2 }}
containers:
  - name: {{ $script }}
    {{- include "dstorage.container" (list . "cluster" $script) | nindent 4 }}
    env:
      - {name: CHART_PEERS, value: {{ include "dstorage.peers" . | quote }}}
      - {name: CHART_REPLICAS, value: {{ include "dstorage.replicas" . | quote }}}
      - {name: CHART_COPIES, value: {{ include "dstorage.copies" . | quote }}}
      - {name: CHART_PROFILE, value: {{ include "dstorage.erasureCoding" . | quote }}}
      - {name: CHART_TIMEOUT_SECONDS, value: {{ int .Values.hooks.timeoutSeconds | quote }}}
      - {name: CHART_HEALTH_SECONDS, value: {{ int .Values.hooks.healthTimeoutSeconds | quote }}}
      {{- include "dstorage.sharedEnv" . | nindent 6 }}
      {{- range .Values.extraEnv }}
      {{- if eq .name "S3_REGION" }}{{ list . | toYaml | nindent 6 }}{{ end }}
      {{- end }}
    resources: {{- toYaml .Values.hooks.resources | nindent 6 }}
    volumeMounts: {{- include "dstorage.sharedMounts" . | nindent 6 }}
volumes: {{- include "dstorage.sharedVolumes" (list . (eq $script "before-upgrade")) | nindent 2 }}
{{- end -}}
{{- end -}}
