{{- $name := include "dstorage.fullname" . }}
{{- $auth := .Values.auth }}
{{- if not $auth.existingSecret }}
{{- $root := (lookup "v1" "Secret" .Release.Namespace (print $name "-root")).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "dstorage.metadata" (list . "-root") | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
data:
  {{ quote $auth.accessKeyKey }}: {{ coalesce (b64enc $auth.rootAccessKey) (get $root $auth.accessKeyKey) (randAlphaNum 20 | upper | b64enc) | quote }}
  {{ quote $auth.secretKeyKey }}: {{ coalesce (b64enc $auth.rootSecretKey) (get $root $auth.secretKeyKey) (randAlphaNum 40 | b64enc) | quote }}
{{- end }}

{{- if not .Values.keys.existingSecret }}
{{- $keys := (lookup "v1" "Secret" .Release.Namespace (print $name "-keys")).data }}
{{- if not $keys }}
{{- $claim := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name) }}
{{- if or $claim (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) }}
{{- fail (printf "%s already has a volume, but the Secret %s-keys is missing, and new keys cannot read its data. Set keys.existingSecret to the original keys, or uninstall and delete the claims to start empty" $name $name) }}
{{- end }}
{{- $keys = dict "cluster-secret" (randBytes 32 | sha256sum | b64enc) }}
{{- if not .Values.vault.ringKey }}{{ $_ := set $keys "encryption-key" (randBytes 32 | sha256sum | b64enc) }}{{ end }}
{{- else if not (or .Values.vault.ringKey (hasKey $keys "encryption-key")) }}
{{- fail (printf "%s-keys has no encryption-key. Keep vault.ringKey, or move away from Vault with vault.oldRingKey and keys.existingSecret" $name) }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "dstorage.metadata" (list . "-keys") | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
# Without access to the cluster, each rendering has new keys. They must never replace these.
immutable: true
data: {{- toYaml $keys | nindent 2 }}
{{- end }}

{{- with include "dstorage.provisioning" . }}
---
apiVersion: v1
kind: Secret
metadata: {{- include "dstorage.metadata" (list $ "-provisioning") | nindent 2 }}
data:
  provisioning.json: {{ b64enc . | quote }}
{{- end }}
