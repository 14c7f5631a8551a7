# Prometheus for nodes at fixed addresses; these are the ones of docs/deploy/systemd.md.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [rules/*.yml]

alerting:
  alertmanagers:
    - static_configs:
        - targets: ["127.0.0.1:9093"]

scrape_configs:
  # The rules and dashboards need this job name, and tell clusters apart by the label `cluster`.
  - job_name: dstorage
    # If the nodes have METRICS_TOKEN:
    # authorization: {credentials_file: /etc/prometheus/dstorage-metrics-token}
    # List a node with all roles once, with `node_role: all`.
    static_configs:
      - targets: ["10.0.0.11:9000", "10.0.0.12:9000", "10.0.0.13:9000"]
        labels: {cluster: dstorage, node_role: coordinator}
      - targets: ["10.0.0.21:9000", "10.0.0.22:9000", "10.0.0.23:9000"]
        labels: {cluster: dstorage, node_role: storage}
      - targets: ["10.0.0.31:9000", "10.0.0.32:9000"]
        labels: {cluster: dstorage, node_role: gateway}
