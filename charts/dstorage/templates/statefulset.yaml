# All data is in one StatefulSet, because several would restart their pods at the same time.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "dstorage.metadata" (list . "") | nindent 2 }}
  annotations:
    checksum/claim: {{ include "dstorage.claimChecksum" . | quote }}
spec:
  replicas: {{ include "dstorage.replicas" . }}
  serviceName: {{ include "dstorage.fullname" . }}-peers
  # No pod is ready before a quorum runs. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  # Without a partition, a pod that is deleted out of turn can come back with the old template.
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels:
      {{- include "dstorage.selector" . | nindent 6 }}
      app.kubernetes.io/component: all
  {{- $pod := include "dstorage.pod" (list . "all") | fromYaml }}
  {{- $_ := set $pod.metadata.annotations "checksum/template" (include "dstorage.templateChecksum" .) }}
  template: {{- toYaml $pod | nindent 4 }}
  {{- with include "dstorage.claim" . }}
  volumeClaimTemplates:
    - {{ indent 6 . | trim }}
  {{- end }}
