# Turns on every optional object, for helm lint and test_values.py.
mode: distributed
replicas: 5
commonLabels: {team: storage}
gateway: {replicas: 2}
zone: {source: node}
spread: {nodes: required, zones: required}
defaultBuckets: [uploads, "assets:public"]
provisioning:
  buckets:
    - {name: logs, quota: {objects: 10000000}}
  iam:
    groups: [{name: ops, policies: [operator]}]
settings: {LIFECYCLE_RATE: 1000000, AUDIT_READS: true}
extraEnv: [{name: S3_REGION, value: eu}]
extraEnvFrom: [{secretRef: {name: backup}}]
extraVolumes: [{name: backups, persistentVolumeClaim: {claimName: backups}}]
extraVolumeMounts: [{name: backups, mountPath: /backups}]
imagePullSecrets: [first, {name: second}]
nodeSelector: {disk: ssd}
tolerations: [{key: storage, operator: Exists}]
persistence: {storageClass: fast, annotations: {backup: "no"}}
service: {type: NodePort, nodePort: 30900, annotations: {owner: storage}}
ingress:
  enabled: true
  className: nginx
  hosts: [s3.example.com, "*.s3.example.com"]
  tls: [{secretName: public, hosts: [s3.example.com]}]
tls: {existingSecret: internal, caKey: ca.crt, required: true}
metrics:
  existingSecret: metrics
  serviceMonitor: {enabled: true, labels: {release: prometheus}}
  prometheusRule: {enabled: true, disabledAlerts: [DstorageS3Slow]}
