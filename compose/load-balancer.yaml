# HAProxy in front of the gateways, speaking TLS with the certificate of compose/init.
services:
  load-balancer:
    image: ${LOAD_BALANCER_IMAGE:-dstorage-load-balancer}
    build:
      context: ../docker/haproxy
      args:
        RUNTIME_IMAGE: ${RUNTIME_IMAGE:-docker.io/library/debian:bookworm-slim}
    hostname: load-balancer
    restart: ${RESTART_POLICY:-unless-stopped}
    stop_grace_period: 30s
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    pids_limit: 128
    mem_limit: 256m
    cpus: ${LOAD_BALANCER_CPUS:-0}
    networks: [nodes]
    ports: ["${LOAD_BALANCER_BIND:-127.0.0.1}:${LOAD_BALANCER_PORT:-9443}:9443"]
    volumes: ["./haproxy:/etc/haproxy:ro"]
    secrets: [tls.pem]
    logging:
      driver: json-file
      options: {max-size: 10m, max-file: "5"}

secrets:
  tls.pem:
    file: ${DSTORAGE_SECRETS:-./secrets}/tls.pem
