{{- /* Refusals that the schema cannot express, or cannot explain. This file renders nothing. */}}
{{- $name := include "dstorage.fullname" . }}
{{- $replicas := include "dstorage.replicas" . | int }}
{{- $copies := include "dstorage.copies" . | int }}
{{- $profile := include "dstorage.erasureCoding" . }}
{{- $width := include "dstorage.erasureWidth" $profile | int }}
{{- $isDistributed := eq .Values.mode "distributed" }}

{{- with .Values }}
{{- if not $isDistributed }}
  {{- if or (gt $replicas 1) (gt $copies 1) .gateway.replicas }}
    {{- fail "replicas, replicationFactor and gateway.replicas need mode=distributed" }}
  {{- else if not (has $profile (list "" "off")) }}
    {{- fail (printf "erasureCoding %s needs mode=distributed and at least %d replicas; standalone has 1" $profile (max $width 3)) }}
  {{- end }}
{{- else if lt $replicas 3 }}
  {{- fail "mode=distributed needs at least 3 replicas" }}
{{- else if lt $copies 2 }}
  {{- fail "mode=distributed needs a replicationFactor of at least 2" }}
{{- else if gt $copies $replicas }}
  {{- fail (printf "replicationFactor is %d, but there are only %d replicas to hold the copies" $copies $replicas) }}
{{- else if gt $width $replicas }}
  {{- fail (printf "erasureCoding %s needs %d replicas, but there are only %d: add replicas, or choose a narrower profile" $profile $width $replicas) }}
{{- else if and $width (lt $copies 3) (not (hasSuffix "+1" $profile)) }}
  {{- fail (printf "erasureCoding %s needs a replicationFactor of 3 for small chunks, but it is %d" $profile $copies) }}
{{- else if not (include "dstorage.claim" $) }}
  {{- fail "mode=distributed needs a claim for each pod: enable persistence, without existingClaim" }}
{{- end }}
{{- if and .persistence.existingClaim (not .persistence.enabled) }}
  {{- fail "persistence.existingClaim needs persistence.enabled" }}
{{- end }}
{{- if and .auth.existingSecret (or .auth.rootAccessKey .auth.rootSecretKey) }}
  {{- fail "set either auth.existingSecret or auth.rootAccessKey and auth.rootSecretKey" }}
{{- end }}
{{- if and (or .tls.required .tls.caKey) (not .tls.existingSecret) }}
  {{- fail "tls.required and tls.caKey need tls.existingSecret" }}
{{- end }}
{{- with .vault }}
  {{- if and (or .ringKey .oldRingKey .kubernetesRole .existingSecret .caSecret) (not .url) }}
    {{- fail "the other values of vault need vault.url" }}
  {{- else if and .kubernetesRole .existingSecret }}
    {{- fail "set either vault.kubernetesRole or vault.existingSecret" }}
  {{- else if and .roleId (not .existingSecret) }}
    {{- fail "vault.roleId needs vault.existingSecret, with the entry secret-id" }}
  {{- end }}
{{- end }}
{{- if and .ingress.enabled (not .ingress.hosts) }}
  {{- fail "ingress.enabled needs ingress.hosts" }}
{{- end }}
{{- if and .service.nodePort (eq .service.type "ClusterIP") }}
  {{- fail "service.nodePort needs service.type NodePort or LoadBalancer" }}
{{- end }}

{{- $owners := dict
  "NODE_TYPE|NODE_ID|(LISTEN|ADVERTISE)_ADDRESS|SEED_NODES|DISCOVERY_(METHOD|DNS_NAMES)|BOOTSTRAP_EXPECT" "mode"
  "REPLICATION_FACTOR" "replicationFactor" "DATA_PATHS?" "persistence" "ZONE" "zone" "TLS_.*" "tls"
  "ROOT_(ACCESS|SECRET)_KEY" "auth" "CLUSTER_SECRET|ENCRYPTION_KEY" "keys.existingSecret"
  "KMS_VAULT_(URL|(OLD_)?RING_KEY|KUBERNETES_ROLE)" "vault"
  "METRICS_TOKEN" "metrics.existingSecret" "DEFAULT_BUCKETS" "defaultBuckets" "ERASURE_CODING" "erasureCoding" }}
{{- if include "dstorage.provisioning" $ }}{{ $_ := set $owners "PROVISION_FILE" "provisioning" }}{{ end }}
{{- $variables := keys .settings }}
{{- range .extraEnv }}{{ $variables = append $variables .name }}{{ end }}
{{- range $variable := $variables }}
  {{- range $pattern, $value := $owners }}
    {{- if regexMatch (printf "^(%s)(_FILE)?$" $pattern) $variable }}
      {{- fail (printf "the chart sets %s: use the value '%s' instead" $variable $value) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- range regexSplit "[,;\\s]+" (join "," .defaultBuckets) -1 | compact }}
  {{- if not (regexMatch "^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9](:(none|private|public|download))?$" .) }}
    {{- fail (printf "defaultBuckets: %q is not a bucket name (3 to 63 of a-z 0-9 . -) with an optional :public or :download" .) }}
  {{- end }}
{{- end }}
{{- end }}

{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $checksum := include "dstorage.claimChecksum" . }}
{{- if ne (dig "metadata" "annotations" "checksum/claim" $checksum $live) $checksum }}
  {{- fail (printf "persistence cannot change in place. To enlarge the volumes, patch each claim, run 'kubectl delete statefulset %s --cascade=orphan', and upgrade again" $name) }}
{{- end }}
{{- $mode := lookup "v1" "ConfigMap" .Release.Namespace (print $name "-mode") }}
{{- $before := dig "data" "REPLICATION_FACTOR" "1" $mode | int }}
{{- if and $isDistributed (lt $copies $before) }}
  {{- fail (printf "replicationFactor cannot be lowered from %d to %d" $before $copies) }}
{{- end }}
{{- if and (not $isDistributed) (not $live) (lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-1" $name)) }}
  {{- fail (printf "the claim data-%s-1 is left from a distributed release: set mode=distributed and its number of replicas" $name) }}
{{- end }}
