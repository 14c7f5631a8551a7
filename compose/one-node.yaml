# One node with all roles. Alone, it keeps one copy of everything, and can grow into three-nodes.yaml.
#
# In a checkout: compose/up one-node. Or copy this file alone, as compose.yaml, and run:
#
#   mkdir -m 0700 secrets
#   echo root > secrets/root-access-key
#   for name in cluster-secret encryption-key root-secret-key; do openssl rand -hex 32 > secrets/$name; done
#   chmod 0444 secrets/*
#   docker compose up -d
#
# Keep a copy of the secrets elsewhere. Variables and procedures: docs/deploy/compose.md.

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
  mem_limit: ${NODE_MEMORY:-2g}
  # 0: no limit.
  cpus: ${NODE_CPUS:-0}
  # /health: this process and its disk. The state of other nodes does not affect it.
  healthcheck:
    test: [CMD, /usr/bin/dstnode, health]
    interval: 30s
    timeout: 10s
    start_period: 30s
    retries: 3
  secrets: [cluster-secret, encryption-key, root-access-key, root-secret-key]
  logging:
    driver: json-file
    options: {max-size: 10m, max-file: "5"}

x-settings: &settings
  NODE_TYPE: all
  CLUSTER_NAME: ${CLUSTER_NAME:-dstorage}
  CLUSTER_SECRET_FILE: /run/secrets/cluster-secret
  ENCRYPTION_KEY_FILE: /run/secrets/encryption-key
  ROOT_ACCESS_KEY_FILE: /run/secrets/root-access-key
  ROOT_SECRET_KEY_FILE: /run/secrets/root-secret-key
  CAPACITY_GB: ${STORAGE_CAPACITY:-auto}
  # Optional: passed on from the environment or from .env.
  AUDIT_BUFFER:
  AUDIT_LOG:
  AUDIT_OVERFLOW:
  AUDIT_READS:
  AUDIT_ROTATE_KEEP:
  AUDIT_ROTATE_SIZE:
  AUDIT_TOKEN:
  BACKUP_INCREMENTAL_SIZE:
  BACKUP_INTERVAL:
  BACKUP_KEEP:
  BACKUP_RATE:
  BACKUP_S3_ACCESS_KEY:
  BACKUP_S3_CA_FILE:
  BACKUP_S3_ENDPOINT:
  BACKUP_S3_REGION:
  BACKUP_S3_SECRET_KEY:
  BACKUP_TARGET:
  BACKUP_WITH_DATA:
  CONSOLE:
  DATA_PATHS:
  DEFAULT_BUCKETS:
  ERASURE_CODING:
  FSCK_INTERVAL:
  GARBAGE_GRACE:
  GATEWAY_MEMORY:
  INLINE_LIMIT:
  KMS_VAULT_AUTH_MOUNT:
  KMS_VAULT_CA_FILE:
  KMS_VAULT_CHECK_INTERVAL:
  KMS_VAULT_MOUNT:
  KMS_VAULT_NAMESPACE:
  KMS_VAULT_OLD_RING_KEY:
  KMS_VAULT_RING_KEY:
  KMS_VAULT_ROLE_ID:
  KMS_VAULT_SECRET_ID:
  KMS_VAULT_SECRET_ID_FILE:
  KMS_VAULT_TOKEN:
  KMS_VAULT_TOKEN_FILE:
  KMS_VAULT_URL:
  LIFECYCLE_DAY:
  LIFECYCLE_RATE:
  LOG_LEVEL:
  METADATA_RANGES:
  METRICS_TOKEN:
  REPAIR_DELAY:
  REPAIR_RATE:
  REPLICATE_CATALOGUE:
  REPLICATION_FACTOR:
  REQUIRE_MOUNTS:
  S3_ALLOW_SIGV2:
  S3_DOMAIN:
  S3_REGION:
  SCRUB_INTERVAL:
  SCRUB_RATE:
  SSE_C_ALLOW_HTTP:
  SSE_KMS_CACHE_TTL:
  SSE_KMS_DEFAULT_KEY:
  STALE_UPLOADS_EXPIRY:
  TLS_CA_FILE:
  TLS_CERT_FILE:
  TLS_KEY_FILE:
  TLS_REQUIRED:
  TRUSTED_PROXIES:
  UNDO_WINDOW:
  UPGRADE_FINALIZE_AFTER:
  WEBSITE_DOMAIN:

# The alias is the name that load-balancer.yaml routes to.
services:
  node-1:
    <<: *node
    hostname: node-1
    environment:
      <<: *settings
      # Set these four to run one node of a cluster on each of several machines.
      NODE_ID: ${NODE_ID:-node-1}
      ADVERTISE_ADDRESS: ${ADVERTISE_ADDRESS:-node-1:9000}
      ZONE: ${ZONE:-zone-a}
      SEED_NODES:
    volumes: ["node-1:/var/lib/dstorage"]
    ports: ["${GATEWAY_BIND:-127.0.0.1}:${GATEWAY_1_PORT:-9000}:9000"]
    networks: {nodes: {aliases: [gateway-1]}}

networks:
  nodes:

volumes:
  node-1:

secrets:
  cluster-secret:
    file: ${DSTORAGE_SECRETS:-./secrets}/cluster-secret
  encryption-key:
    file: ${DSTORAGE_SECRETS:-./secrets}/encryption-key
  root-access-key:
    file: ${DSTORAGE_SECRETS:-./secrets}/root-access-key
  root-secret-key:
    file: ${DSTORAGE_SECRETS:-./secrets}/root-secret-key
