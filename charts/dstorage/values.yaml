# The guide is docs/deploy/kubernetes.md.

# standalone: one pod, one copy. distributed: `replicas` pods, `replicationFactor` copies.
# An upgrade from standalone to distributed grows the same cluster. The reverse is refused.
mode: standalone
# Distributed only: 3 to 24 pods, by default 3. Lower it with `helm upgrade`, which drains them first.
replicas: null
# Distributed only: 2 to 8 copies, by default 3. It can be raised, but not lowered.
replicationFactor: null
# Distributed only: "off", auto, or a profile K+M such as 3+2, which needs K+M replicas or more. Each upgrade
# applies it, and stored data is converted. With null, a new cluster keeps copies and upgrades change nothing.
erasureCoding: null

nameOverride: ""
fullnameOverride: ""
commonLabels: {}

# No image is published: build one with docker/build, and push it to your registry.
image:
  # global.imageRegistry takes precedence.
  registry: ""
  repository: dstorage
  # Default: the chart's appVersion.
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
# Added to global.imagePullSecrets.
imagePullSecrets: []

# The root key. What is empty is generated once.
auth:
  rootAccessKey: ""
  rootSecretKey: ""
  # A Secret to use instead, and the names of its entries.
  existingSecret: ""
  accessKeyKey: root-access-key
  secretKeyKey: root-secret-key

keys:
  # A Secret with the entries cluster-secret and encryption-key, 64 hex digits each. Without it, they
  # are generated once. With Argo CD or `helm template`, set this and auth.existingSecret.
  existingSecret: ""

# Vault or OpenBao, for the key ring and SSE-KMS: docs/operate/vault.md.
vault:
  url: ""
  # The transit key that wraps the key ring. With it, encryption-key is neither needed nor generated.
  ringKey: ""
  # The previous transit key, during a move away from it.
  oldRingKey: ""
  # Log in with the pods' service account, by a token for this audience.
  kubernetesRole: ""
  audience: vault
  # Or a Secret with the entry token; with an AppRole's roleId, the entry secret-id.
  existingSecret: ""
  roleId: ""
  # A Secret with ca.crt, for a private CA.
  caSecret: ""

# Buckets to create: "uploads,assets:public", or a list. Both this and `provisioning` have the format
# of docs/deploy/provisioning.md.
defaultBuckets: []
provisioning:
  buckets: []
  users: []
  # To take a key's secret from a Secret, give it `secret_env: NAME`, and set NAME in extraEnv.
  keys: []
  # Lists of IAM policies, groups, users, roles and providers.
  iam: {}

# More of docs/reference/configuration.md, such as `REPAIR_DELAY: 30m`. Pass secrets in extraEnv.
settings: {}
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []

# Fixed at installation. docs/deploy/kubernetes.md shows how to enlarge the volumes.
persistence:
  # false (standalone only) loses all data with the pod.
  enabled: true
  size: 20Gi
  # Default: global.defaultStorageClass, else the cluster's default. "-" means no class.
  storageClass: ""
  accessMode: ReadWriteOnce
  annotations: {}
  # Standalone only. Such a release cannot become distributed.
  existingClaim: ""

# Copies and voters are spread over zones.
zone:
  # pod:   the pod's label, which Kubernetes 1.35 and later copy from its node.
  # node:  the node's label, read from the API. This adds a ClusterRole that can get nodes.
  # cloud: the metadata service of AWS, Google Cloud or Azure.
  # Without the label, each Kubernetes node is its own zone.
  source: pod
  label: topology.kubernetes.io/zone

# Whether the pods that hold data are on different nodes, and even over zones: preferred, required or none.
spread:
  nodes: preferred
  zones: preferred
# A podAntiAffinity here replaces spread.nodes, and constraints replace spread.zones.
affinity: {}
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}

resources:
  requests: {cpu: 100m, memory: 512Mi}
  limits: {memory: 2Gi}

# Distributed only: more pods that serve S3 behind the same Service, and hold no data.
gateway:
  replicas: 0
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 1Gi}
  # Each replaces the value above, if it is not empty.
  affinity: {}
  nodeSelector: {}
  tolerations: []

# Distributed only: one pod that holds data, and one gateway, can be evicted at a time.
podDisruptionBudget:
  enabled: true

# /health. It allows three days, because rebuilding a damaged index reads the whole volume.
startupProbe: {periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 129600}
# /health. An overloaded node responds late, and a restart would not help it. A node that fails the check
# for 30 s exits by itself, so this only has to detect a process that hangs.
livenessProbe: {periodSeconds: 10, timeoutSeconds: 30, failureThreshold: 4}
# /ready?redundancy
readinessProbe: {periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 3}
# How long a terminating pod keeps serving, while proxies stop routing to it.
shutdownDelaySeconds: 5

# true leaves out runAsUser, runAsGroup and fsGroup, as OpenShift needs.
platformAssignsIDs: false
# These meet the restricted Pod Security level.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  # Otherwise each start walks the whole volume and makes every file group-writable.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

serviceAccount:
  create: true
  name: ""
  # Such as eks.amazonaws.com/role-arn. A change restarts the pods.
  annotations: {}

clusterDomain: cluster.local
service:
  type: ClusterIP
  port: 9000
  nodePort: null
  loadBalancerSourceRanges: []
  annotations: {}

# The controller needs settings of its own: docs/deploy/load-balancer.md.
ingress:
  enabled: false
  className: ""
  annotations: {}
  # Host names. S3 cannot be served under a path prefix.
  hosts: []
  # As in an Ingress: [{secretName: s3-tls, hosts: [s3.example.com]}]
  tls: []

# HTTPS on the pods' own port. A renewed certificate is loaded without a restart.
tls:
  # A Secret with tls.crt and tls.key.
  existingSecret: ""
  # Its entry with the certificate of a private CA, such as ca.crt.
  caKey: ""
  # Refuse S3 and admin requests over plain HTTP.
  required: false

metrics:
  # A Secret with the entry metrics-token. Without it, /metrics is open, also through the Ingress.
  existingSecret: ""
  # These two need the Prometheus Operator. The rules need the labels that the ServiceMonitor sets.
  serviceMonitor:
    enabled: false
    interval: 15s
    labels: {}
  prometheusRule:
    enabled: false
    labels: {}
    disabledAlerts: []

# The Jobs before and after an upgrade, and the pod of `helm test`.
hooks:
  # The limit of a Job, which includes a drain.
  timeoutSeconds: 3600
  # How long to wait for a pod that is down before refusing the upgrade or failing the test, and for
  # any pod before replacing them all.
  healthTimeoutSeconds: 60
  # A Role, for the time of an upgrade, with which a Job replaces the pods if none is ready. It needs
  # serviceAccount.create. Without it, such an upgrade fails and prints the command to run.
  createRole: true
  podLabels: {}
  podAnnotations: {}
  resources:
    requests: {cpu: 50m, memory: 64Mi}
    limits: {memory: 256Mi}
