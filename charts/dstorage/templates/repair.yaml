{{- $name := include "dstorage.fullname" . }}
{{- $events := "" }}
{{- if eq .Values.mode "distributed" }}
{{- $events = "pre-upgrade,pre-rollback" }}
{{- else if semverCompare "~1.35.0-0" .Capabilities.KubeVersion.Version }}
{{- /* The controller of early 1.35 releases does not even replace a single pod that is not ready. */}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $isDown := and $live (not (dig "status" "readyReplicas" 0 $live)) }}
{{- $events = ternary "pre-rollback" "pre-upgrade,pre-rollback" (not $isDown) }}
{{- end }}
{{- if $events }}
{{- if include "dstorage.canRepair" . }}
{{- $pods := list }}
{{- range until (include "dstorage.replicas" . | int) }}{{ $pods = append $pods (printf "%s-%d" $name .) }}{{ end }}
{{- range list "ServiceAccount" "Role" "RoleBinding" }}
---
apiVersion: {{ ternary "v1" "rbac.authorization.k8s.io/v1" (eq . "ServiceAccount") }}
kind: {{ . }}
metadata:
  {{- include "dstorage.metadata" (list $ "-repair") | nindent 2 }}
  annotations:
    helm.sh/hook: {{ $events }}
    helm.sh/hook-weight: {{ ternary "-2" "-3" (eq . "RoleBinding") | quote }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- if eq . "Role" }}
rules:
  - {apiGroups: [""], resources: [pods], resourceNames: {{ toJson $pods }}, verbs: [get, delete]}
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ quote $name }}], verbs: [get, delete]}
{{- else if eq . "RoleBinding" }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-repair}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-repair, namespace: {{ quote $.Release.Namespace }}}
{{- end }}
{{- end }}
{{- end }}
---
{{- /* The short deadline also ends an upgrade to an image that cannot be pulled. */}}
{{ include "dstorage.hookJob" (list . "repair" $events -1 (add .Values.hooks.healthTimeoutSeconds 200)) }}
{{- end }}
