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
  updateStrategy: {type: RollingUpdate}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels:
      {{- include "dstorage.selector" . | nindent 6 }}
      app.kubernetes.io/component: all
  template: {{- include "dstorage.pod" (list . "all") | nindent 4 }}
  {{- with include "dstorage.claim" . }}
  volumeClaimTemplates:
    - {{ indent 6 . | trim }}
  {{- end }}
