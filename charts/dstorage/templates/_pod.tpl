{{/* The fields of every pod. */}}
{{- define "dstorage.podDefaults" -}}
automountServiceAccountToken: false
{{- /* A Service named "discovery" or "dst" would otherwise inject variables that look like settings. */}}
enableServiceLinks: false
{{- $context := .Values.podSecurityContext | default dict }}
{{- if .Values.platformAssignsIDs }}{{ $context = omit $context "runAsUser" "runAsGroup" "fsGroup" }}{{ end }}
securityContext: {{- toYaml $context | nindent 2 }}
{{- with concat ((.Values.global).imagePullSecrets | default list) .Values.imagePullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ if kindIs "string" . }}{{ quote . }}{{ else }}{{ quote .name }}{{ end }}
  {{- end }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end -}}

{{/* The fields of every container. Takes the context, and the scripts of files/ that it runs. */}}
{{- define "dstorage.container" -}}
{{- $root := first . -}}
{{- with $root.Values.image -}}
{{- $name := list (($root.Values.global).imageRegistry | default .registry) .repository | compact | join "/" -}}
{{- $tag := include "dstorage.text" (.tag | default $root.Chart.AppVersion) -}}
image: {{ list (print $name ":" $tag) .digest | compact | join "@" | quote }}
imagePullPolicy: {{ .pullPolicy }}
{{- end }}
securityContext: {{- toYaml $root.Values.securityContext | nindent 2 }}
terminationMessagePolicy: FallbackToLogsOnError
command:
  - bash
  - -c
  - |
    {{- range rest . }}
    {{- /* Without comments, so that editing one restarts no pod. */}}
    {{- regexReplaceAll "(?m)^ *(#.*)?\n" ($root.Files.Get (printf "files/%s.sh" .)) "" | trim | nindent 4 }}
    {{- end }}
{{- end -}}

{{/* The variables that nodes and admin commands share. Kubernetes would expand $(NAME) in a value. */}}
{{- define "dstorage.sharedEnv" -}}
- {name: CHART_NAME, value: {{ include "dstorage.fullname" . | quote }}}
- {name: CHART_SERVICE, value: {{ include "dstorage.address" . | quote }}}
- {name: ROOT_ACCESS_KEY_FILE, value: /etc/dstorage/root/access-key}
- {name: ROOT_SECRET_KEY_FILE, value: /etc/dstorage/root/secret-key}
{{- if .Values.tls.existingSecret }}
- {name: TLS_CERT_FILE, value: /etc/dstorage/tls/tls.crt}
- {name: TLS_KEY_FILE, value: /etc/dstorage/tls/tls.key}
- {name: TLS_REQUIRED, value: {{ quote .Values.tls.required }}}
{{- with .Values.tls.caKey }}
- {name: TLS_CA_FILE, value: /etc/dstorage/tls/{{ . }}}
{{- end }}
{{- end }}
{{- range $name, $value := .Values.settings }}
{{- if not (kindIs "invalid" $value) }}
- {name: {{ quote $name }}, value: {{ include "dstorage.text" $value | replace "$" "$$" | quote }}}
{{- end }}
{{- end }}
{{- end -}}

{{- define "dstorage.sharedMounts" -}}
- {name: tmp, mountPath: /tmp}
- {name: root, mountPath: /etc/dstorage/root, readOnly: true}
{{- if .Values.tls.existingSecret }}
- {name: tls, mountPath: /etc/dstorage/tls, readOnly: true}
{{- end }}
{{- end -}}

{{- define "dstorage.apiVolume" -}}
- name: api
  projected:
    sources:
      - serviceAccountToken: {path: token, expirationSeconds: 600}
      - configMap: {name: kube-root-ca.crt}
{{- end -}}

{{/* Takes the context, and whether the Secrets may be missing. */}}
{{- define "dstorage.sharedVolumes" -}}
{{- $root := first . -}}
- {name: tmp, emptyDir: {}}
- name: root
  secret:
    secretName: {{ include "dstorage.authSecret" $root | quote }}
    optional: {{ last . }}
    items:
      - {key: {{ quote $root.Values.auth.accessKeyKey }}, path: access-key}
      - {key: {{ quote $root.Values.auth.secretKeyKey }}, path: secret-key}
{{- if $root.Values.tls.existingSecret }}
- name: tls
  secret:
    secretName: {{ tpl $root.Values.tls.existingSecret $root | quote }}
    optional: {{ last . }}
{{- end }}
{{- end -}}

{{/* Takes the context and the NODE_TYPE. */}}
{{- define "dstorage.nodeEnv" -}}
{{- $type := last . -}}
{{- with first . -}}
envFrom:
  {{- with .Values.extraEnvFrom }}{{ toYaml . | nindent 2 }}{{ end }}
  - configMapRef: {name: {{ include "dstorage.fullname" . }}-mode}
env:
  - {name: NODE_TYPE, value: {{ $type }}}
  - {name: DATA_PATH, value: /var/lib/dstorage}
  - {name: NODE_ID, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
  - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
  - {name: POD_HOST, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
  {{- if eq .Values.zone.source "pod" }}
  - {name: ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['{{ .Values.zone.label }}']"}}}
  {{- else if eq .Values.zone.source "node" }}
  - {name: CHART_ZONE_LABEL, value: {{ quote .Values.zone.label }}}
  {{- else }}
  - {name: ZONE, value: auto}
  {{- end }}
  - {name: CLUSTER_SECRET_FILE, value: /etc/dstorage/keys/cluster-secret}
  - {name: ENCRYPTION_KEY_FILE, value: /etc/dstorage/keys/encryption-key}
  {{- with include "dstorage.vaultEnv" . }}{{ trim . | nindent 2 }}{{ end }}
  {{- with .Values.defaultBuckets }}
  - {name: DEFAULT_BUCKETS, value: {{ join "," . | quote }}}
  {{- end }}
  {{- if include "dstorage.provisioning" . }}
  - {name: PROVISION_FILE, value: /etc/dstorage/provisioning/provisioning.json}
  {{- end }}
  {{- if .Values.metrics.existingSecret }}
  - name: METRICS_TOKEN
    valueFrom:
      secretKeyRef: {name: {{ tpl .Values.metrics.existingSecret . | quote }}, key: metrics-token}
  {{- end }}
  {{- include "dstorage.sharedEnv" . | nindent 2 }}
  {{- with .Values.extraEnv }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end -}}
{{- end -}}

{{/* Takes the context and the NODE_TYPE. */}}
{{- define "dstorage.scheduling" -}}
{{- $values := (first .).Values -}}
{{- $isGateway := eq (last .) "gateway" -}}
{{- $pool := ternary $values.gateway $values $isGateway -}}
{{- $spread := ternary (dict "nodes" "preferred" "zones" "preferred") $values.spread $isGateway -}}
{{- $labels := set (include "dstorage.selector" (first .) | fromYaml) "app.kubernetes.io/component" (last .) -}}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" $labels) -}}
{{- $affinity := deepCopy ($pool.affinity | default $values.affinity) -}}
{{- if and (not $affinity.podAntiAffinity) (ne $spread.nodes "none") -}}
{{- $rule := ternary $term (dict "weight" 100 "podAffinityTerm" $term) (eq $spread.nodes "required") -}}
{{- $field := print $spread.nodes "DuringSchedulingIgnoredDuringExecution" -}}
{{- $_ := set $affinity "podAntiAffinity" (dict $field (list $rule)) -}}
{{- end -}}
affinity: {{- toYaml $affinity | nindent 2 }}
{{- if and $values.topologySpreadConstraints (not $isGateway) }}
topologySpreadConstraints: {{- toYaml $values.topologySpreadConstraints | nindent 2 }}
{{- else if ne $spread.zones "none" }}
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: {{ quote $values.zone.label }}
    whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" (eq $spread.zones "required") }}
    labelSelector: {{- toYaml $term.labelSelector | nindent 6 }}
{{- end }}
{{- with $pool.nodeSelector | default $values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $pool.tolerations | default $values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/* Takes the context and the NODE_TYPE. */}}
{{- define "dstorage.nodeVolumes" -}}
{{- $root := first . -}}
{{- include "dstorage.sharedVolumes" (list $root false) }}
- name: keys
  secret:
    secretName: {{ include "dstorage.keysSecret" $root | quote }}
    {{- /* With a transit key, encryption-key is there only during a move. */}}
    {{- if not $root.Values.vault.ringKey }}
    items:
      - {key: cluster-secret, path: cluster-secret}
      - {key: encryption-key, path: encryption-key}
    {{- end }}
{{- with include "dstorage.vaultFiles" $root }}
- name: vault
  projected:
    sources: {{- trim . | nindent 6 }}
{{- end }}
{{- if or (eq (last .) "gateway") (not $root.Values.persistence.enabled) }}
- {name: data, emptyDir: {}}
{{- else if $root.Values.persistence.existingClaim }}
- name: data
  persistentVolumeClaim: {claimName: {{ tpl $root.Values.persistence.existingClaim $root | quote }}}
{{- end }}
{{- if include "dstorage.provisioning" $root }}
- name: provisioning
  secret: {secretName: {{ include "dstorage.fullname" $root }}-provisioning}
{{- end }}
{{- if eq $root.Values.zone.source "node" }}
{{ include "dstorage.apiVolume" . }}
{{- end }}
{{- with $root.Values.extraVolumes }}{{ toYaml . | nindent 0 }}{{ end }}
{{- end -}}

{{/*
A node's pod template. Takes the context and the NODE_TYPE.
It depends on none of mode, replicas, replicationFactor and erasureCoding, so changing those restarts no pod.
*/}}
{{- define "dstorage.pod" -}}
{{- $arguments := . -}}
{{- $type := last . -}}
{{- with first . -}}
{{- $resources := ternary .Values.gateway.resources .Values.resources (eq $type "gateway") -}}
{{- $labels := set (include "dstorage.selector" . | fromYaml) "app.kubernetes.io/component" $type -}}
{{- $checksum := list .Values.auth (include "dstorage.provisioning" .) | toJson | sha256sum -}}
{{- $annotations := dict "checksum/secrets" $checksum "kubectl.kubernetes.io/default-container" "dstorage" -}}
{{- /* A cloud's webhook injects the identity that these name only into new pods. */ -}}
{{- with .Values.serviceAccount.annotations -}}
{{- $_ := set $annotations "checksum/service-account" (toJson . | sha256sum) -}}
{{- end -}}
metadata:
  labels: {{- merge $labels .Values.podLabels .Values.commonLabels | toYaml | nindent 4 }}
  annotations: {{- merge $annotations .Values.podAnnotations | toYaml | nindent 4 }}
spec:
  {{- include "dstorage.podDefaults" . | nindent 2 }}
  {{- include "dstorage.scheduling" $arguments | nindent 2 }}
  serviceAccountName: {{ include "dstorage.serviceAccount" . | quote }}
  terminationGracePeriodSeconds: {{ add .Values.shutdownDelaySeconds 45 }}
  initContainers:
    - name: prepare
      {{- include "dstorage.container" (list . "cluster" "prepare") | nindent 6 }}
      {{- include "dstorage.nodeEnv" $arguments | nindent 6 }}
      resources: {{- toYaml $resources | nindent 8 }}
      volumeMounts:
        {{- include "dstorage.sharedMounts" . | nindent 8 }}
        - {name: data, mountPath: /var/lib/dstorage}
        {{- if eq .Values.zone.source "node" }}
        - {name: api, mountPath: /etc/dstorage/api, readOnly: true}
        {{- end }}
  containers:
    - name: dstorage
      {{- include "dstorage.container" (list . "start") | nindent 6 }}
      {{- include "dstorage.nodeEnv" $arguments | nindent 6 }}
      resources: {{- toYaml $resources | nindent 8 }}
      ports:
        - {name: s3, containerPort: 9000}
      startupProbe:
        httpGet: {path: /health, port: s3}
        {{- toYaml .Values.startupProbe | nindent 8 }}
      livenessProbe:
        httpGet: {path: /health, port: s3}
        {{- toYaml .Values.livenessProbe | nindent 8 }}
      readinessProbe:
        httpGet: {path: "/ready?redundancy", port: s3}
        {{- toYaml .Values.readinessProbe | nindent 8 }}
      {{- with $seconds := int .Values.shutdownDelaySeconds }}
      lifecycle:
        preStop:
          {{- /* Starting a command in an overloaded container can use up the grace period. */}}
          {{- if semverCompare ">=1.30.0-0" (first $arguments).Capabilities.KubeVersion.Version }}
          sleep: {seconds: {{ $seconds }}}
          {{- else }}
          exec: {command: [sleep, {{ quote $seconds }}]}
          {{- end }}
      {{- end }}
      volumeMounts:
        {{- include "dstorage.sharedMounts" . | nindent 8 }}
        - {name: data, mountPath: /var/lib/dstorage}
        - {name: keys, mountPath: /etc/dstorage/keys, readOnly: true}
        {{- if include "dstorage.vaultFiles" . }}
        - {name: vault, mountPath: /etc/dstorage/vault, readOnly: true}
        {{- end }}
        {{- if include "dstorage.provisioning" . }}
        - {name: provisioning, mountPath: /etc/dstorage/provisioning, readOnly: true}
        {{- end }}
        {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
  volumes: {{- include "dstorage.nodeVolumes" $arguments | nindent 4 }}
{{- end -}}
{{- end -}}

{{/* By this annotation, the repair Job recognizes the pods that an upgrade would replace. */}}
{{- define "dstorage.templateChecksum" -}}
{{- include "dstorage.pod" (list . "all") | fromYaml | toJson | sha256sum -}}
{{- end -}}
