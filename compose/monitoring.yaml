# Prometheus, Alertmanager and Grafana, with the rules and dashboards of ../monitoring.
# docs/deploy/compose.md says how to run them where no image registry is reachable.
x-monitor: &monitor
  restart: ${RESTART_POLICY:-unless-stopped}
  stop_grace_period: 30s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  pids_limit: 256
  networks: [nodes]
  logging:
    driver: json-file
    options: {max-size: 10m, max-file: "5"}

services:
  prometheus:
    <<: *monitor
    image: ${PROMETHEUS_IMAGE:-docker.io/prom/prometheus:v3.5.0}
    hostname: prometheus
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=${PROMETHEUS_RETENTION:-15d}
    mem_limit: ${PROMETHEUS_MEMORY:-512m}
    cpus: ${PROMETHEUS_CPUS:-0}
    ports: ["${PROMETHEUS_BIND:-127.0.0.1}:${PROMETHEUS_PORT:-9090}:9090"]
    volumes:
      - prometheus:/prometheus
      - ./prometheus:/etc/prometheus:ro
      # compose/up substitutes a directory that lists the nodes that it started.
      - ${PROMETHEUS_TARGETS:-./prometheus/targets}:/etc/prometheus/targets:ro
      - ../monitoring/prometheus/rules:/etc/dstorage/rules:ro

  alertmanager:
    <<: *monitor
    image: ${ALERTMANAGER_IMAGE:-docker.io/prom/alertmanager:v0.28.1}
    hostname: alertmanager
    command:
      - --config.file=/etc/alertmanager/alertmanager.yml
      - --storage.path=/alertmanager
      # A single instance: no gossip port.
      - --cluster.listen-address=
    mem_limit: 128m
    ports: ["${ALERTMANAGER_BIND:-127.0.0.1}:${ALERTMANAGER_PORT:-9093}:9093"]
    volumes:
      - alertmanager:/alertmanager
      - ${ALERTMANAGER_DIRECTORY:-../monitoring/alertmanager}:/etc/alertmanager:ro

  grafana:
    <<: *monitor
    image: ${GRAFANA_IMAGE:-docker.io/grafana/grafana:12.1.0}
    hostname: grafana
    environment:
      PROMETHEUS_URL: http://prometheus:9090
      GF_SECURITY_ADMIN_PASSWORD__FILE: /run/secrets/grafana-admin-password
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/dstorage/overview.json
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
    secrets: [grafana-admin-password]
    tmpfs:
      - /tmp:size=256m,mode=1777
    mem_limit: ${GRAFANA_MEMORY:-1g}
    ports: ["${GRAFANA_BIND:-127.0.0.1}:${GRAFANA_PORT:-3000}:3000"]
    volumes:
      - grafana:/var/lib/grafana
      - ../monitoring/grafana/provisioning/datasources:/etc/grafana/provisioning/datasources:ro
      - ../monitoring/grafana/provisioning/dashboards:/etc/grafana/provisioning/dashboards:ro
      - ../monitoring/grafana/dashboards:/etc/grafana/dashboards/dstorage:ro

volumes:
  prometheus:
  alertmanager:
  grafana:

# Made by compose/init.
secrets:
  grafana-admin-password:
    file: ${DSTORAGE_SECRETS:-./secrets}/grafana-admin-password
