{{/* The name differs from the nodes', so that no Service or disruption budget selects these pods. */}}
{{- define "dstorage.hookLabels" -}}
{{- $labels := include "dstorage.selector" . | fromYaml -}}
{{- $_ := set $labels "app.kubernetes.io/name" (print (include "dstorage.name" .) "-hook") -}}
{{- merge $labels .Values.hooks.podLabels .Values.commonLabels | toYaml -}}
{{- end -}}

{{/* Takes the context, the script's name, the hook's events and weight, and its deadline in seconds. */}}
{{- define "dstorage.hookJob" -}}
{{- $root := first . -}}
{{- $script := index . 1 -}}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "dstorage.metadata" (list $root (print "-" $script)) | nindent 2 }}
  annotations:
    helm.sh/hook: {{ index . 2 }}
    helm.sh/hook-weight: {{ index . 3 | quote }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: {{ int (index . 4) }}
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{- include "dstorage.hookLabels" $root | nindent 8 }}
      annotations: {{- toYaml $root.Values.hooks.podAnnotations | nindent 8 }}
    spec:
      {{- include "dstorage.hookPod" (list $root $script) | nindent 6 }}
      {{- /* A hook that the next upgrade replaces must not go on with the old values. */}}
      terminationGracePeriodSeconds: 1
{{- end -}}

{{/* Not empty if the repair Job gets a service account that may delete the pods. */}}
{{- define "dstorage.canRepair" -}}
{{- if and .Values.serviceAccount.create (dig "createRole" true .Values.hooks) }}true{{ end -}}
{{- end -}}

{{/*
The spec of a pod that runs a script against the cluster. Takes the context and the script's name.
It needs no other object of the release, because Argo CD also runs pre-upgrade hooks before the first sync.
*/}}
{{- define "dstorage.hookPod" -}}
{{- $script := last . -}}
{{- with first . -}}
{{- $usesAPI := and (eq $script "repair") (include "dstorage.canRepair" .) -}}
{{- include "dstorage.podDefaults" . }}
restartPolicy: Never
{{- if $usesAPI }}
serviceAccountName: {{ include "dstorage.fullname" . }}-repair
{{- else if not .Values.serviceAccount.create }}
serviceAccountName: {{ include "dstorage.serviceAccount" . | quote }}
{{- end }}
affinity: {{- pick .Values.affinity "nodeAffinity" | toYaml | nindent 2 }}
nodeSelector: {{- toYaml .Values.nodeSelector | nindent 2 }}
tolerations: {{- toYaml .Values.tolerations | nindent 2 }}
containers:
  - name: {{ $script }}
    {{- include "dstorage.container" (list . "cluster" $script) | nindent 4 }}
    env:
      {{- if eq $script "repair" }}
      - {name: CHART_MODE, value: {{ .Values.mode }}}
      - {name: CHART_TEMPLATE, value: {{ include "dstorage.templateChecksum" . | quote }}}
      {{- end }}
      - {name: CHART_NAMESPACE, value: {{ quote .Release.Namespace }}}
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
    volumeMounts:
      {{- include "dstorage.sharedMounts" . | nindent 6 }}
      {{- if $usesAPI }}
      - {name: api, mountPath: /etc/dstorage/api, readOnly: true}
      {{- end }}
volumes:
  {{- include "dstorage.sharedVolumes" (list . (has $script (list "repair" "before-upgrade"))) | nindent 2 }}
  {{- if $usesAPI }}{{ include "dstorage.apiVolume" . | nindent 2 }}{{ end }}
{{- end -}}
{{- end -}}
