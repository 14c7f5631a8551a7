{{/* The KMS_VAULT_ variables that the value `vault` sets. */}}
{{- define "dstorage.vaultEnv" -}}
{{- with .Values.vault -}}
{{- $settings := dict "URL" .url "RING_KEY" .ringKey "OLD_RING_KEY" .oldRingKey "ROLE_ID" .roleId "KUBERNETES_ROLE" .kubernetesRole -}}
{{- if .kubernetesRole }}{{ $_ := set $settings "JWT_FILE" "/etc/dstorage/vault/jwt" }}
{{- else if .roleId }}{{ $_ := set $settings "SECRET_ID_FILE" "/etc/dstorage/vault/secret-id" }}
{{- else if .existingSecret }}{{ $_ := set $settings "TOKEN_FILE" "/etc/dstorage/vault/token" }}
{{- end }}
{{- if .caSecret }}{{ $_ := set $settings "CA_FILE" "/etc/dstorage/vault/ca.crt" }}{{ end }}
{{- range $name, $value := $settings }}
{{- if $value }}
- {name: KMS_VAULT_{{ $name }}, value: {{ replace "$" "$$" $value | quote }}}
{{- end }}
{{- end }}
{{- end -}}
{{- end -}}

{{/* The sources of the volume with those files. May be empty. */}}
{{- define "dstorage.vaultFiles" -}}
{{- with .Values.vault -}}
{{- if .kubernetesRole }}
- serviceAccountToken: {path: jwt, audience: {{ quote .audience }}, expirationSeconds: 3600}
{{- end }}
{{- if .existingSecret }}
{{- $entry := ternary "token" "secret-id" (empty .roleId) }}
- secret: {name: {{ tpl .existingSecret $ | quote }}, items: [{key: {{ $entry }}, path: {{ $entry }}}]}
{{- end }}
{{- with .caSecret }}
- secret: {name: {{ tpl . $ | quote }}, items: [{key: ca.crt, path: ca.crt}]}
{{- end }}
{{- end -}}
{{- end -}}
