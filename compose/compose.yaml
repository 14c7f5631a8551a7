# A whole cluster on one machine: 3 coordinators, 5 storage nodes and 2 gateways in three zones.
#
#   compose/up        makes what is missing (image, secrets), starts it, proves that it works
#   compose/down      removes it; with --volumes its data too
#
# or by hand, with `docker compose` 2 or later, after compose/init:
#
#   docker compose -f compose/compose.yaml up -d
#
# Variables (in the environment or in compose/.env), with their defaults: docs/deploy/compose.md.

x-node: &node
  image: ${DSTORAGE_IMAGE:-dstorage}
  restart: ${RESTART_POLICY:-unless-stopped}
  # dstnode gives itself 25 s to hand over and finish.
  stop_grace_period: 30s
  read_only: true
  tmpfs:
    - /tmp:size=64m,mode=1777
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  pids_limit: 512
  mem_limit: ${NODE_MEMORY:-1g}
  # 0: no limit. The scripts choose that on an engine that cannot limit CPUs.
  cpus: ${NODE_CPUS:-1}
  # /health: this process and its disk. What other nodes do never makes one unhealthy.
  healthcheck:
    test: [CMD, /usr/bin/dstnode, health]
    interval: 30s
    timeout: 10s
    start_period: 30s
    retries: 3
  networks: [nodes]
  logging:
    driver: json-file
    options: {max-size: 10m, max-file: "5"}

x-settings: &settings
  SEED_NODES: coordinator-1:9000,coordinator-2:9000,coordinator-3:9000
  CLUSTER_SECRET_FILE: /run/secrets/cluster-secret
  CLUSTER_NAME: ${CLUSTER_NAME:-dstorage}
  LOG_LEVEL: ${LOG_LEVEL:-info}
  METRICS_TOKEN: ${METRICS_TOKEN:-}

x-coordinator: &coordinator
  <<: *node
  secrets: [cluster-secret]

x-coordinator-settings: &coordinator-settings
  <<: *settings
  NODE_TYPE: coordinator
  # Settled when the cluster forms:
  REPLICATION_FACTOR: ${REPLICATION_FACTOR:-3}
  ERASURE_CODING: ${ERASURE_CODING:-}
  METADATA_RANGES: ${METADATA_RANGES:-4}
  REPAIR_DELAY: ${REPAIR_DELAY:-10m}
  GARBAGE_GRACE:
  UNDO_WINDOW:
  STALE_UPLOADS_EXPIRY: ${STALE_UPLOADS_EXPIRY:-7d}
  LIFECYCLE_DAY: ${LIFECYCLE_DAY:-}
  LIFECYCLE_RATE: ${LIFECYCLE_RATE:-}
  UPGRADE_FINALIZE_AFTER: ${UPGRADE_FINALIZE_AFTER:-}
  FSCK_INTERVAL: ${FSCK_INTERVAL:-}

x-storage: &storage
  <<: *node
  secrets: [cluster-secret]

x-storage-settings: &storage-settings
  <<: *settings
  NODE_TYPE: storage
  CAPACITY_GB: ${STORAGE_CAPACITY:-10GB}
  REPAIR_RATE: ${REPAIR_RATE:-}
  SCRUB_INTERVAL: ${SCRUB_INTERVAL:-}
  SCRUB_RATE: ${SCRUB_RATE:-}

x-gateway: &gateway
  <<: *node
  secrets: [cluster-secret, encryption-key, root-access-key, root-secret-key]

x-gateway-settings: &gateway-settings
  <<: *settings
  NODE_TYPE: gateway
  ENCRYPTION_KEY_FILE: /run/secrets/encryption-key
  ROOT_ACCESS_KEY_FILE: /run/secrets/root-access-key
  ROOT_SECRET_KEY_FILE: /run/secrets/root-secret-key
  DEFAULT_BUCKETS: ${DEFAULT_BUCKETS:-}
  INLINE_LIMIT: ${INLINE_LIMIT:-}
  S3_REGION: ${S3_REGION:-}
  S3_DOMAIN: ${S3_DOMAIN:-}
  WEBSITE_DOMAIN: ${WEBSITE_DOMAIN:-}
  GATEWAY_MEMORY: ${GATEWAY_MEMORY:-}
  # Scheduled backups. A directory as the target must be mounted into every gateway.
  BACKUP_TARGET: ${BACKUP_TARGET:-}
  BACKUP_INTERVAL: ${BACKUP_INTERVAL:-}
  BACKUP_KEEP: ${BACKUP_KEEP:-}
  BACKUP_WITH_DATA: ${BACKUP_WITH_DATA:-}
  BACKUP_RATE: ${BACKUP_RATE:-}
  BACKUP_INCREMENTAL_SIZE: ${BACKUP_INCREMENTAL_SIZE:-}
  BACKUP_S3_ENDPOINT: ${BACKUP_S3_ENDPOINT:-}
  BACKUP_S3_REGION: ${BACKUP_S3_REGION:-}
  BACKUP_S3_ACCESS_KEY: ${BACKUP_S3_ACCESS_KEY:-}
  BACKUP_S3_SECRET_KEY: ${BACKUP_S3_SECRET_KEY:-}
  BACKUP_S3_CA_FILE: ${BACKUP_S3_CA_FILE:-}
  # vault.yaml mounts a directory for the files.
  KMS_VAULT_AUTH_MOUNT: ${KMS_VAULT_AUTH_MOUNT:-}
  KMS_VAULT_CA_FILE: ${KMS_VAULT_CA_FILE:-}
  KMS_VAULT_CHECK_INTERVAL: ${KMS_VAULT_CHECK_INTERVAL:-}
  KMS_VAULT_MOUNT: ${KMS_VAULT_MOUNT:-}
  KMS_VAULT_NAMESPACE: ${KMS_VAULT_NAMESPACE:-}
  KMS_VAULT_OLD_RING_KEY: ${KMS_VAULT_OLD_RING_KEY:-}
  KMS_VAULT_RING_KEY: ${KMS_VAULT_RING_KEY:-}
  KMS_VAULT_ROLE_ID: ${KMS_VAULT_ROLE_ID:-}
  KMS_VAULT_SECRET_ID: ${KMS_VAULT_SECRET_ID:-}
  KMS_VAULT_SECRET_ID_FILE: ${KMS_VAULT_SECRET_ID_FILE:-}
  KMS_VAULT_TOKEN: ${KMS_VAULT_TOKEN:-}
  KMS_VAULT_TOKEN_FILE: ${KMS_VAULT_TOKEN_FILE:-}
  KMS_VAULT_URL: ${KMS_VAULT_URL:-}
  SSE_KMS_CACHE_TTL: ${SSE_KMS_CACHE_TTL:-}
  SSE_KMS_DEFAULT_KEY: ${SSE_KMS_DEFAULT_KEY:-}
  # https.yaml mounts a certificate and names its files.
  TLS_CERT_FILE: ${TLS_CERT_FILE:-}
  TLS_KEY_FILE: ${TLS_KEY_FILE:-}
  TLS_CA_FILE: ${TLS_CA_FILE:-}
  TLS_REQUIRED: ${TLS_REQUIRED:-}
  TRUSTED_PROXIES: ${TRUSTED_PROXIES:-}
  SSE_C_ALLOW_HTTP: ${SSE_C_ALLOW_HTTP:-}
  S3_ALLOW_SIGV2: ${S3_ALLOW_SIGV2:-}
  CONSOLE: ${CONSOLE:-}
  # A file belongs in the gateway's volume: /var/lib/dstorage/audit.log.
  AUDIT_LOG: ${AUDIT_LOG:-}
  AUDIT_READS: ${AUDIT_READS:-}
  AUDIT_OVERFLOW: ${AUDIT_OVERFLOW:-}
  AUDIT_BUFFER: ${AUDIT_BUFFER:-}
  AUDIT_ROTATE_SIZE: ${AUDIT_ROTATE_SIZE:-}
  AUDIT_ROTATE_KEEP: ${AUDIT_ROTATE_KEEP:-}
  AUDIT_TOKEN: ${AUDIT_TOKEN:-}

services:
  coordinator-1:
    <<: *coordinator
    hostname: coordinator-1
    environment:
      <<: *coordinator-settings
      NODE_ID: coordinator-1
      ADVERTISE_ADDRESS: coordinator-1:9000
      ZONE: zone-a
    volumes: ["coordinator-1:/var/lib/dstorage"]

  coordinator-2:
    <<: *coordinator
    hostname: coordinator-2
    environment:
      <<: *coordinator-settings
      NODE_ID: coordinator-2
      ADVERTISE_ADDRESS: coordinator-2:9000
      ZONE: zone-b
    volumes: ["coordinator-2:/var/lib/dstorage"]

  coordinator-3:
    <<: *coordinator
    hostname: coordinator-3
    environment:
      <<: *coordinator-settings
      NODE_ID: coordinator-3
      ADVERTISE_ADDRESS: coordinator-3:9000
      ZONE: zone-c
    volumes: ["coordinator-3:/var/lib/dstorage"]

  storage-1:
    <<: *storage
    hostname: storage-1
    environment:
      <<: *storage-settings
      NODE_ID: storage-1
      ADVERTISE_ADDRESS: storage-1:9000
      ZONE: zone-a
    volumes: ["storage-1:/var/lib/dstorage"]

  storage-2:
    <<: *storage
    hostname: storage-2
    environment:
      <<: *storage-settings
      NODE_ID: storage-2
      ADVERTISE_ADDRESS: storage-2:9000
      ZONE: zone-b
    volumes: ["storage-2:/var/lib/dstorage"]

  storage-3:
    <<: *storage
    hostname: storage-3
    environment:
      <<: *storage-settings
      NODE_ID: storage-3
      ADVERTISE_ADDRESS: storage-3:9000
      ZONE: zone-c
    volumes: ["storage-3:/var/lib/dstorage"]

  storage-4:
    <<: *storage
    hostname: storage-4
    environment:
      <<: *storage-settings
      NODE_ID: storage-4
      ADVERTISE_ADDRESS: storage-4:9000
      ZONE: zone-a
    volumes: ["storage-4:/var/lib/dstorage"]

  storage-5:
    <<: *storage
    hostname: storage-5
    environment:
      <<: *storage-settings
      NODE_ID: storage-5
      ADVERTISE_ADDRESS: storage-5:9000
      ZONE: zone-b
    volumes: ["storage-5:/var/lib/dstorage"]

  gateway-1:
    <<: *gateway
    hostname: gateway-1
    environment:
      <<: *gateway-settings
      NODE_ID: gateway-1
      ADVERTISE_ADDRESS: gateway-1:9000
      ZONE: zone-a
    volumes: ["gateway-1:/var/lib/dstorage"]
    ports: ["${GATEWAY_BIND:-127.0.0.1}:${GATEWAY_1_PORT:-9000}:9000"]

  gateway-2:
    <<: *gateway
    hostname: gateway-2
    environment:
      <<: *gateway-settings
      NODE_ID: gateway-2
      ADVERTISE_ADDRESS: gateway-2:9000
      ZONE: zone-b
    volumes: ["gateway-2:/var/lib/dstorage"]
    ports: ["${GATEWAY_BIND:-127.0.0.1}:${GATEWAY_2_PORT:-9001}:9000"]

  # Nodes to grow by: started by `compose/up more` (--profile more), one block for each.
  storage-6:
    <<: *storage
    profiles: [more]
    hostname: storage-6
    environment:
      <<: *storage-settings
      NODE_ID: storage-6
      ADVERTISE_ADDRESS: storage-6:9000
      ZONE: zone-c
    volumes: ["storage-6:/var/lib/dstorage"]

  storage-7:
    <<: *storage
    profiles: [more]
    hostname: storage-7
    environment:
      <<: *storage-settings
      NODE_ID: storage-7
      ADVERTISE_ADDRESS: storage-7:9000
      ZONE: zone-a
    volumes: ["storage-7:/var/lib/dstorage"]

  gateway-3:
    <<: *gateway
    profiles: [more]
    hostname: gateway-3
    environment:
      <<: *gateway-settings
      NODE_ID: gateway-3
      ADVERTISE_ADDRESS: gateway-3:9000
      ZONE: zone-c
    volumes: ["gateway-3:/var/lib/dstorage"]
    ports: ["${GATEWAY_BIND:-127.0.0.1}:${GATEWAY_3_PORT:-9002}:9000"]

# Only gateways publish a port. Everything between nodes is mutual TLS besides.
networks:
  nodes:

volumes:
  coordinator-1:
  coordinator-2:
  coordinator-3:
  storage-1:
  storage-2:
  storage-3:
  storage-4:
  storage-5:
  gateway-1:
  gateway-2:
  storage-6:
  storage-7:
  gateway-3:

# Made by compose/init.
secrets:
  cluster-secret:
    file: ${DSTORAGE_SECRETS:-./secrets}/cluster-secret
  encryption-key:
    file: ${DSTORAGE_SECRETS:-./secrets}/encryption-key
  root-access-key:
    file: ${DSTORAGE_SECRETS:-./secrets}/root-access-key
  root-secret-key:
    file: ${DSTORAGE_SECRETS:-./secrets}/root-secret-key
