{{/* An alias of a subchart may have capitals and underscores. */}}
{{- define "dstorage.name" -}}
{{- .Values.nameOverride | default .Chart.Name | lower | replace "_" "-" | trunc 50 | trimAll "-" -}}
{{- end -}}

{{/* A valid Service name, short enough for the suffixes of pod names and node names. */}}
{{- define "dstorage.fullname" -}}
{{- $name := include "dstorage.name" . -}}
{{- $full := ternary .Release.Name (printf "%s-%s" .Release.Name $name) (contains $name .Release.Name) -}}
{{- $full = .Values.fullnameOverride | default $full | replace "." "-" -}}
{{- if regexMatch "^[0-9]" $full }}{{ $full = print "dst-" $full }}{{ end -}}
{{- if gt (len $full) 45 -}}
{{- $full = printf "%s-%s" (trunc 36 $full | trimAll "-") (sha256sum $full | trunc 8) -}}
{{- end -}}
{{- $full -}}
{{- end -}}

{{- define "dstorage.selector" -}}
app.kubernetes.io/name: {{ include "dstorage.name" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* Takes the context, a suffix for the name, and any maps of further labels. */}}
{{- define "dstorage.metadata" -}}
{{- $root := first . -}}
name: {{ print (include "dstorage.fullname" $root) (index . 1) | quote }}
namespace: {{ $root.Release.Namespace | quote }}
labels: {{- include "dstorage.labels" (prepend (rest (rest .)) $root) | nindent 2 }}
{{- end -}}

{{/* Takes the context, and any maps of further labels. */}}
{{- define "dstorage.labels" -}}
{{- $root := first . -}}
{{- $labels := include "dstorage.selector" $root | fromYaml -}}
{{- $_ := set $labels "app.kubernetes.io/managed-by" $root.Release.Service -}}
{{- $_ = set $labels "app.kubernetes.io/version" $root.Chart.AppVersion -}}
{{- $_ = set $labels "helm.sh/chart" (print "dstorage-" $root.Chart.Version | replace "+" "_") -}}
{{- range append (rest .) $root.Values.commonLabels }}{{ $labels = merge $labels (. | default dict) }}{{ end -}}
{{- toYaml $labels -}}
{{- end -}}

{{- define "dstorage.replicas" -}}
{{- .Values.replicas | default (ternary 3 1 (eq .Values.mode "distributed")) | int -}}
{{- end -}}

{{- define "dstorage.copies" -}}
{{- .Values.replicationFactor | default (ternary 3 1 (eq .Values.mode "distributed")) | int -}}
{{- end -}}

{{/* Empty if it is not set. YAML reads an unquoted off as false. */}}
{{- define "dstorage.erasureCoding" -}}
{{- ternary "off" (.Values.erasureCoding | default "") (kindIs "bool" .Values.erasureCoding) -}}
{{- end -}}

{{/* Takes K+M and gives the sum; 0 for off and auto. */}}
{{- define "dstorage.erasureWidth" -}}
{{- add (splitList "+" . | first | atoi) (splitList "+" . | last | atoi) -}}
{{- end -}}

{{- define "dstorage.peers" -}}
{{ include "dstorage.fullname" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "dstorage.address" -}}
{{ include "dstorage.fullname" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}:{{ int .Values.service.port }}
{{- end -}}

{{/* This and dstorage.authSecret are also for parent charts, with .Subcharts.dstorage as the context. */}}
{{- define "dstorage.endpoint" -}}
{{ ternary "https" "http" .Values.tls.required }}://{{ include "dstorage.address" . }}
{{- end -}}

{{- define "dstorage.authSecret" -}}
{{- tpl .Values.auth.existingSecret . | default (print (include "dstorage.fullname" .) "-root") -}}
{{- end -}}

{{- define "dstorage.keysSecret" -}}
{{- tpl .Values.keys.existingSecret . | default (print (include "dstorage.fullname" .) "-keys") -}}
{{- end -}}

{{- define "dstorage.serviceAccount" -}}
{{- $account := .Values.serviceAccount -}}
{{- $account.name | default (ternary (include "dstorage.fullname" .) "default" $account.create) -}}
{{- end -}}

{{/* A scalar as text. Helm reads numbers as floats, and would print 1000000 as 1e+06. */}}
{{- define "dstorage.text" -}}
{{- if kindIs "string" . }}{{ . }}{{ else }}{{ toJson . }}{{ end -}}
{{- end -}}

{{/* The provisioning file; empty if it would declare nothing. */}}
{{- define "dstorage.provisioning" -}}
{{- with .Values.provisioning -}}
{{- $file := pick . "buckets" "users" "keys" -}}
{{- with .iam }}{{ $_ := set $file "iam" . }}{{ end -}}
{{- if or .buckets .users .keys .iam }}{{ toPrettyJson $file }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* The volume claim template. Kubernetes refuses any change, so it has no label with a version. */}}
{{- define "dstorage.claim" -}}
{{- $global := .Values.global | default dict -}}
{{- with .Values.persistence -}}
{{- if and .enabled (not .existingClaim) -}}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data
  {{- with .annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  accessModes: [{{ .accessMode }}]
  {{- with coalesce .storageClass $global.defaultStorageClass $global.storageClass }}
  storageClassName: {{ ternary "" . (eq . "-") | quote }}
  {{- end }}
  resources:
    requests:
      storage: {{ .size | quote }}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "dstorage.claimChecksum" -}}
{{- include "dstorage.claim" . | fromYaml | toJson | sha256sum -}}
{{- end -}}
